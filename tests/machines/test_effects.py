"""Each fault that hosts allow has its effect on a guest, as the guest's own tools see it, and then no longer."""

import json
import re
import socket
import time

import pytest
from rig import (
    ask,
    await_boot,
    clock_error,
    eventually,
    everywhere,
    on,
    sequence,
    start,
)

DATA = "/var/lib/schism-etcd/data"
TOOLS = rf"""
data={DATA}
pid() {{ pgrep -x etcd; }}
get() {{ timeout 3 bash -c "exec 3<>/dev/tcp/db2/2379; printf 'GET $1 HTTP/1.0\r\n\r\n' >&3; cat <&3"; }}
ahead() {{ echo $(($(date -d "$(get /version | sed -n 's/^Date: //p')" +%s) - $(date +%s))); }}
lost() {{ ! ping -nq -c 1 -W 2 "$1"; }}
slow() {{ ping -nq -c 3 -i 0.2 "$1" | grep -E '= ([3-9][0-9]{{2}}|[0-9]{{4}})\.'; }}
status() {{ etcdctl --endpoints db2:2379 endpoint status; }}
leader() {{ etcdctl --endpoints db2:2379 -w fields endpoint status | grep '"Leader"'; }}
changed() {{ now=$("$@") && [ "$now" != "$(cat /run/was)" ]; }}
"""

# For each kind of fault: its options, a script that succeeds on db2 while it is in force, and one that runs there before.
# A fault with the third script leaves its effect behind.
EFFECTS = {
    "partition": ({}, "lost 10.77.0.11 && lost 10.77.1.11 && lost fd77:1::11"),
    "packets": ({"delay": "200ms"}, "slow 10.77.1.11 && slow fd77:1::11"),
    "wan": ({"regions": ["here", "there"], "round-trips": {"here": {"there": "500ms"}}}, "slow 10.77.1.11"),
    "kill": ({}, "! pid"),
    "terminate": ({}, "! pid && grep 'received signal' /var/log/schism-etcd.log"),
    "pause": ({}, "ps -o stat= -p $(pid) | grep T"),
    "freeze": ({}, "grep -x 'frozen 1' /sys/fs/cgroup$(cut -d: -f3 /proc/$(pid)/cgroup)/cgroup.events && ! get /version"),
    "crash-loop": ({}, "pid >>/run/was; [ $(sort -u /run/was | wc -l) -ge 3 ]", "pid >/run/was"),
    "rolling-restart": ({}, "changed pid", "pid >/run/was"),
    "clock": ({"how": "ahead", "by": "100s"}, "[ $(ahead) -gt 90 ]"),
    "cpu": ({"threads": 3, "nice": 19}, "[ $(ps -eLo stat= | grep -c '^RN') -ge 3 ]"),
    "memory": ({"megabytes": 50}, "for p in $(pgrep schism); do [ $(awk '/^RssAnon/ { print $2 }' /proc/$p/status) -ge 51200 ] && exit; done; false"),
    "descriptors": ({}, "grep -E 'Max open files +[0-9]{1,2} ' /proc/$(pid)/limits"),
    "move-leader": ({"at": "one"}, "changed leader", "leader >/run/was"),
    "maintenance": ({"chore": "defragment"}, "grep defragmented /var/log/schism-etcd.log", "true"),
    "membership": ({}, "etcdctl --endpoints db1:2379 member list >/run/members && ! grep db2 /run/members"),
    "upgrade": ({"how": "rolling"}, "readlink /proc/$(pid)/exe | grep /opt/next/", "true"),
    "read-only": ({}, "! touch $data"),
    "fill": ({}, "! fallocate -l 20M $data/spare; full=$?; rm -f $data/spare; exit $full"),
    "corrupt": ({"ending": ".bait"}, "changed md5sum $data/x.bait", "head -c 65536 /dev/urandom >$data/x.bait; md5sum $data/x.bait >/run/was"),
    "disk": ({"how": "eio-sync", "path": "*.bait"}, "! dd if=/dev/zero of=$data/y.bait count=1 conv=fsync"),
    "lose-unsynced": ({}, "! grep . $data/unsynced && grep . $data/synced", "echo a >$data/synced; sync $data/synced; echo b >$data/unsynced"),
}
POWER = {"power": {"at": "n2", "command": "cut-power"}}


def fault(kind):
    return {kind: ({} if kind == "wan" else {"at": "n2"}) | EFFECTS[kind][0]}


def shows(kind):
    return ask(2, TOOLS + EFFECTS[kind][1]).returncode == 0


def see(run, number, kind):
    """Checks the effect of a fault before, during and after it."""
    first = EFFECTS[kind][2:]
    for script in first:
        on(2, TOOLS + script)
    assert not shows(kind), f"{kind} shows too early"
    run.step(number, "plan")
    eventually(f"{kind} shows", 60, lambda: shows(kind))
    run.step(number, "verify")
    run.step(number, "heal-verify")
    assert first or not shows(kind), f"{kind} still shows"


GROUPS = {
    "network": ["partition", "packets", "wan"],
    "processes": ["kill", "terminate", "pause", "freeze", "crash-loop", "rolling-restart"],
    "resources": ["clock", "cpu", "memory", "descriptors"],
    "operations": ["move-leader", "maintenance", "upgrade", "membership"],
    "files": ["corrupt", "read-only", "fill"],
    "simulated-disk": ["disk", "lose-unsynced"],
}


def test_every_kind_of_fault_has_a_test(home):
    assert start(home, "list", "faults", "--json").wait(60) == 0
    listed = json.loads(re.search(r"\{.*\}", (home / "output").read_text(), re.DOTALL)[0])
    assert {row["fault"] for row in listed["faults"]} == {"power", *(kind for group in GROUPS.values() for kind in group)}


@pytest.mark.parametrize("group", GROUPS)
def test_effects(schism, prepare, group):
    config = sequence(*map(fault, GROUPS[group]))
    if "upgrade" in GROUPS[group]:
        prepare("install -D -t /opt/next /usr/bin/etcd /usr/bin/etcdctl", "rm -r /opt/next")
        config["target"] = {"upgrade_to": "/opt/next"}
    if "fill" in GROUPS[group]:
        prepare(f"mkdir -p {DATA}; mount -t tmpfs -o size=300M small {DATA}", f"umount {DATA}; rm -r {DATA}; rmdir $(dirname {DATA})")
    run = schism(config)
    run.works()
    for number, kind in enumerate(GROUPS[group]):
        see(run, number, kind)
    run.interrupt()


def from_clients(port: int) -> float:
    """Returns the least time in which db2 accepts or refuses a connection from this machine."""

    def once() -> float:
        began = time.monotonic()
        with socket.socket() as call:
            call.settimeout(10)
            call.connect_ex(("db2", port))
        return time.monotonic() - began

    return min(once() for _ in range(2))


def from_peer(address: str, port: int) -> float:
    """Returns the same for a connection from db2 to db1."""
    call = f"began=$EPOCHREALTIME; (: </dev/tcp/{address}/{port}) 2>/dev/null; echo $began $EPOCHREALTIME"
    times = [line.split() for line in on(2, f"{call}; {call}").splitlines()]
    return min(float(end) - float(began) for began, end in times)


def test_netem_delays_one_port_and_the_clients_but_not_the_login(schism) -> None:
    delay = {"at": "n2", "delay": "300ms"}
    faults = [{"packets": delay | {"ports": [2380]}}, {"packets": delay | {"clients": "only", "ports": [22, 2379]}}]
    # The duration includes the injection and its verification, which take up to 40 s here.
    run = schism(sequence(*faults, lasting="80s"))
    run.works()

    def slow() -> set[str]:
        seconds = {
            "peer": from_peer("10.77.1.11", 2380),
            "peer by IPv6": from_peer("fd77:1::11", 2380),
            "peer at another port": from_peer("10.77.1.11", 2379),
            "clients": from_clients(2379),
            "login": from_clients(22),
        }
        # Only a delay in both directions adds up to this.
        return {name for name, took in seconds.items() if took > 0.55}

    for number, expected in enumerate([{"peer", "peer by IPv6"}, {"clients"}]):
        assert "netem" in run.step(number, "plan")
        run.step(number, "verify")
        assert slow() == expected
    run.step(1, "heal-verify")
    assert slow() == set()
    run.interrupt()


def test_a_hosts_own_qdiscs_stay_as_they_are(schism, prepare):
    own = "case $n in 1) q='fq maxrate 500mbit' ;; 2) q='fq_codel noecn' ;; 3) q='cake bandwidth 200mbit' ;; esac"
    prepare(f"{own}; tc qdisc add dev eth0 root $q; tc qdisc add dev eth1 root pfifo_fast", "tc qdisc del dev eth0 root; tc qdisc del dev eth1 root")
    run = schism(sequence(fault("packets")))
    run.works()
    see(run, 0, "packets")
    run.interrupt()


def test_a_qdisc_that_is_in_the_way_is_refused_beforehand(schism, prepare):
    prepare("tc qdisc add dev eth1 ingress", "tc qdisc del dev eth1 ingress")
    assert "eth1 has an ingress qdisc" in schism({"faults": "packets"}).ends(2)


def boots():
    """Returns the time of each guest's boot according to its wall clock, which only a step of the clock changes."""
    return [int(time) for time in everywhere("sed -n 's/^btime //p' /proc/stat")]


def test_machine_clocks_beside_chrony_timesyncd_and_nothing(schism, prepare):
    prepare("[ $n = 1 ] || systemctl stop chrony; [ $n != 2 ] || systemctl start systemd-timesyncd", "systemctl stop systemd-timesyncd; systemctl start chrony")
    before = boots()
    run = schism(sequence(*({"clock": {"at": "all", "machine": True, "how": how, "by": "300s"}} for how in ["ahead", "back"])))
    for number, shift in enumerate([300, -300]):
        run.step(number, "verify")
        least, most = clock_error(2)
        assert least - 5 < shift < most + 5
        assert all(abs(now - was - shift) <= 1 for now, was in zip(boots(), before, strict=True))
        run.step(number, "heal-verify")
    run.interrupt()
    assert all(abs(now - was) <= 1 for now, was in zip(boots(), before, strict=True))


@pytest.mark.parametrize("filesystem", ["simulated", "ext4"])
def test_after_a_reset_the_disk_is_mounted_again(schism, filesystem):
    boot = on(2, "cat /proc/sys/kernel/random/boot_id")
    config = sequence(POWER, fault("lose-unsynced"), lasting="3s")
    config["run"]["filesystem"] = filesystem
    run = schism(config)
    run.works()
    on(2, f"echo kept >{DATA}/earlier; sync {DATA}/earlier {DATA}")
    run.step(0, "verify")
    await_boot(2)
    assert on(2, "cat /proc/sys/kernel/random/boot_id") != boot
    run.step(0, "heal-verify")
    see(run, 1, "lose-unsynced")
    assert on(2, f"cat {DATA}/earlier") == "kept"
    run.interrupt()


def test_a_power_command_that_fails_says_why(schism):
    run = schism(sequence({"power": {"at": "n2", "command": "echo no BMC here >&2; exit 3"}}, lasting="1s"))
    assert "exit status 3: no BMC here" in run.step(0, "verify", ok=False)
    run.interrupt()
