"""The guests that the script `guests` has booted, and schism beside them as an ordinary user. Nothing here asks schism what it did to a guest."""

import json
import os
import shutil
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

IMAGE = Path(os.environ["SCHISM_GUESTS"])
ALL = (1, 2, 3)
SSH = ["ssh", "-F", "none", "-i", IMAGE / "key", "-o", f"UserKnownHostsFile={IMAGE}/known_hosts", "-o", "BatchMode=yes"]
SSH += ["-o", "ConnectTimeout=20", "-o", "ControlMaster=auto", "-o", "ControlPersist=yes", "-o", "ControlPath=/run/ssh-%h"]

# Prints all that a fault may change. The one file that schism keeps between runs is in /var/cache/schism.
STATE = r"""
nft -s list ruleset; tc qdisc | sed 's/ refcnt [0-9]*//'; ip -br link
for card in eth0 eth1; do tc filter show dev $card egress; tc filter show dev $card ingress; done
grep -E 'schism|loop' /proc/mounts
systemctl is-active chrony systemd-timesyncd etcd
systemctl --failed --no-legend --plain
ps -eo stat=,args= | grep -E '^T|[s]chism' | cut -c-100
echo "etcd processes: $(pgrep -cx etcd)"
find /run /tmp /var /opt /usr/local /home /sys/fs/cgroup -maxdepth 3 -path /var/cache/schism -prune -o -name 'schism-lease*' -prune -o -path '*schism*' -print | sort
ls /var/cache/schism 2>/dev/null | sed 1d
"""


def ask(guest, script, seconds=120):
    """Runs a script as root on a guest, and returns the finished process."""
    command = [*SSH, f"admin@db{guest}", "sudo", "bash"]
    script = f"n={guest}; export ETCDCTL_API=3\n{{\n{script}\n}} </dev/null"
    return subprocess.run(command, input=script, capture_output=True, text=True, timeout=seconds, check=False)


def on(guest, script, seconds=120):
    """Returns what a script prints on a guest. The script must succeed."""
    done = ask(guest, script, seconds)
    assert done.returncode == 0, f"db{guest}: {script}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def everywhere(script, seconds=120):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda guest: on(guest, script, seconds), ALL))


def eventually(what, seconds, condition):
    until = time.monotonic() + seconds
    while not (found := condition()):
        assert time.monotonic() < until, f"not within {seconds} s: {what}"
        time.sleep(0.3)
    return found


def await_boot(guest):
    """Logs in anew, once the guest has booted."""
    subprocess.run([*SSH, "-O", "exit", f"admin@db{guest}"], capture_output=True, timeout=20, check=False)
    eventually(f"db{guest} boots", 400, lambda: ask(guest, "systemctl is-system-running --wait; true").returncode == 0)


def clock_error(guest):
    """Returns the least and the largest number of seconds by which the clock of a guest may be ahead."""
    before = time.time()
    shown = float(on(guest, "echo $EPOCHREALTIME"))
    return shown - time.time(), shown - before


def state():
    return everywhere(STATE)


class Run:
    """schism in a folder of its own, with a configuration for the three guests."""

    def __init__(self, home, config, *words):
        self.home = home
        cluster = {"nodes": ["db1", "db2", "db3"], "ssh": {"user": "admin", "key": "key", "known_hosts": "known_hosts"}}
        # Emulated members need longer timeouts than those that schism gives them.
        target = {"adapter": "etcd", "settings": {"heartbeat-interval": 400, "election-timeout": 3000}}
        run = {"time": "30m", "rate": "5/s", "concurrency": "2n", "op_timeout": "5s", "settle": "60s"}
        if "supervised" in config.get("cluster", {}):
            del target["settings"]
        for key, usual in {"cluster": cluster, "target": target, "run": run}.items():
            config = {**config, key: usual | config.get(key, {})}
        (home / "schism.yaml").write_text(json.dumps(config))
        self.earlier = self.folder()
        self.process = start(home, *(words or ["run"]))

    def folder(self):
        return (self.home / "runs/latest").resolve()

    def events(self):
        record = self.folder() / "faults.jsonl"
        lines = record.read_text().split("\n")[:-1] if self.folder() != self.earlier and record.exists() else []
        return [json.loads(line) for line in lines]

    def output(self):
        return (self.home / "output").read_text()

    def wait_for(self, what, condition, seconds=600):
        def look():
            has_ended = self.process.poll() is not None
            found = condition()
            assert found or not has_ended, f"schism ended before {what}:\n{self.output()}"
            return found

        return eventually(what, seconds, look)

    def works(self):
        self.wait_for("the workload", lambda: self.folder() != self.earlier and (self.folder() / "history.jsonl").exists())

    def step(self, fault, step, ok=True):
        """Waits for a step of a fault, checks whether it succeeded, and returns its detail."""

        def look():
            own = [event for event in self.events() if event["fault"] == fault]
            return next((event for event in own if event["step"] == step or event["ok"] != ok and ok), None)

        event = self.wait_for(f"{step} of fault {fault}", look)
        assert (event["step"], event["ok"]) == (step, ok), event
        return event.get("detail", "")

    def ends(self, *codes):
        assert self.process.wait(1800) in codes, self.output()
        return self.output()

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        return self.ends(130)

    def kill(self):
        self.process.kill()
        self.process.wait(60)


def start(home, *words):
    user = ["setpriv", "--reuid", "nobody", "--regid", "nogroup", "--clear-groups"]
    environment = {"HOME": str(home), "PATH": "/usr/bin:/bin", "LANG": "C.UTF-8", "NO_COLOR": "1"}
    with (home / "output").open("w") as output:
        command = [*user, home.parent / "schism", *words]
        return subprocess.Popen(command, cwd=home, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)


def heal(home):
    assert start(home, "heal").wait(600) == 0, (home / "output").read_text()
    return (home / "output").read_text()


def make_home(home):
    home.mkdir()
    for name in ["key", "known_hosts"]:
        shutil.copy(IMAGE / name, home)
    for path in [home, *home.iterdir()]:
        shutil.chown(path, "nobody")
    return home


def sequence(*faults, lasting="12s"):
    """Returns a configuration with one fault after the other. It has few calls, because a member that joins must replay them in 30 s."""
    steps = [step for fault in faults for step in [{"rest": "6s"}, {"inject": fault, "for": lasting}]]
    return {"schedule": {"sequence": steps}, "run": {"rate": "1/s"}}
