"""What users come for: verdicts on a cluster that they run themselves, and a hunt."""

import json
import subprocess

import pytest
from rig import ask, eventually, everywhere, on, sequence

SUPERVISED = {"supervised": {"unit": "etcd.service", "allow_faults": True}}
CLOCK = {"machine": True, "every": "30s", "for": "8s"}
FAULTS = {"partition": {"at": ["one", "leader"], "every": "25s", "for": "12s"}, "clock": CLOCK, "kill": {"every": "40s", "for": "5s"}}


def test_etcd_under_systemd_passes(schism, operators_etcd):
    operators_etcd()
    run = schism({"cluster": SUPERVISED, "faults": FAULTS, "run": {"time": "120s"}})
    assert "PASS" in run.ends(0)
    verified = [event for event in run.events() if event["step"] == "verify" and event["ok"]]
    assert {event["kind"] for event in verified} == {"partition", "clock", "kill"}
    assert on(1, "etcdctl get --prefix ''") == "theirs\nkept"


def test_serializable_reads_fail(schism, operators_etcd):
    operators_etcd()
    run = schism({"cluster": SUPERVISED, "faults": FAULTS, "run": {"time": "5m"}}, "run", "--serializable", "--fail-fast")
    assert "stale-read" in run.ends(1)


@pytest.mark.parametrize("peers", [("10.77.1.1", ""), ("[fd77:1::1", "]")], ids=["ipv4", "ipv6"])
def test_a_member_that_is_cut_off_on_the_second_card_learns_nothing(schism, operators_etcd, peers):
    operators_etcd(*peers)
    run = schism({"cluster": SUPERVISED} | sequence("partition@n2", lasting="10m"))
    assert "connections of the servers" in run.step(0, "verify")
    eventually("the majority writes", 60, lambda: ask(1, "etcdctl put theirs changed").returncode == 0)
    assert on(2, "sleep 3; etcdctl get --consistency s theirs") == "theirs\nkept"
    run.interrupt()


def test_a_run_beside_the_operators_etcd_touches_nothing(schism, operators_etcd):
    operators_etcd()
    look = "etcdctl -w fields get --prefix '' | grep -E 'Revision|Key'"
    before = on(1, look)
    said = schism({"faults": "partition"}).ends(4)
    assert all(words in said for words in ["port 2379 is taken by process", "(etcd)", "supervised", "--at"])
    assert on(1, look) == before


def test_a_default_hunt_completes_clusters(schism, home):
    hosts = ["--node", "db1", "--node", "db2", "--node", "db3", "--ssh-user", "admin", "--ssh-key", "key", "--known-hosts", "known_hosts"]
    # A cluster takes six minutes to start and to end, and each round nearly two.
    said = schism({}, "hunt", "etcd", "--budget", "18m", *hosts).ends(0, 1)  # Debian's etcd has known bugs.
    (record,) = home.glob("runs/**/hunt.json")
    hunt = json.loads(record.read_text())
    assert [cluster for cluster in hunt["clusters"] if cluster["verdict"] in ("pass", "fail") and cluster["faults"]], said
    # Too much load, or timers that are too short, would keep the guests from serving.
    assert all(cluster["workload"] and "+" not in cluster["workload"] for cluster in hunt["clusters"]), said
    assert not {bug["code"] for bug in hunt["bugs"]} & {"no-recovery", "no-progress"}, said
    covered = hunt["covered"]
    assert {kind for kind, is_possible in covered["kinds"].items() if not is_possible} == set(covered["refused"])
    assert covered["kinds"]["lose-unsynced"]


# Delays all that a guest sends to schism, and nothing else.
FAR = """
tc qdisc add dev eth0 root handle 1: prio priomap 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0
tc qdisc add dev eth0 parent 1:3 netem delay 100ms rate 10mbit
tc filter add dev eth0 parent 1: protocol ip u32 match ip dst 10.77.0.1/32 flowid 1:3
rm -rf /var/cache/schism
"""


@pytest.fixture
def thin_uplink():
    """Lets schism send 10 Mbit/s to all guests together. Returns a function that counts the bytes."""

    def qdisc(verb, *words):
        return subprocess.check_output(["tc", "-s", "-j", "qdisc", verb, "dev", "net0", "root", *words])

    qdisc("add", "tbf", "rate", "10mbit", "burst", "32kb", "latency", "50ms")
    yield lambda: json.loads(qdisc("show"))[0]["bytes"]
    qdisc("del")


def test_at_100_ms_and_10_mbit_the_helper_travels_once_and_faults_need_no_login(schism, prepare, thin_uplink, place):
    prepare(FAR, "tc qdisc del dev eth0 root; rm -f /etc/ssh/sshd_config.d/closed.conf; systemctl restart ssh")
    config = sequence("partition@n2", {"packets": {"at": "n2", "delay": "200ms"}}, lasting="30s")
    arrives = "ls /var/cache/schism | grep -F .schism-"
    run = schism(config)
    run.wait_for("all uploads are under way", lambda: all(ask(guest, arrives).returncode == 0 for guest in (1, 2, 3)))
    run.kill()
    eventually("the parts are removed", 60, lambda: everywhere("ls /var/cache/schism") == [""] * 3)

    size, sent = (place / "schism").stat().st_size, thin_uplink()
    run = schism(config)
    run.works()
    assert size / 10 < thin_uplink() - sent < 3 * size / 2
    # Unlike a reload, a restart returns only when sshd listens again. Open sessions stay.
    everywhere("echo 'DenyUsers admin' >/etc/ssh/sshd_config.d/closed.conf; systemctl restart ssh")
    for number in (0, 1):
        run.step(number, "verify")
        assert "already ended" not in run.step(number, "heal")
        run.step(number, "heal-verify")
    run.interrupt()
    everywhere("rm /etc/ssh/sshd_config.d/closed.conf; systemctl restart ssh")

    sent = thin_uplink()
    run = schism(config)
    run.works()
    assert thin_uplink() - sent < size / 10
    run.interrupt()
