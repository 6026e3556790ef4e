"""Every test ends with a check that the guests are as they were. $SCHISM is the program, and $SCHISM_ARTEFACTS gets the run folders."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from rig import ALL, Run, await_boot, eventually, everywhere, heal, make_home, on, state

# The power switch of a guest is QEMU's monitor.
SWITCH = r"""
printf '%s\n' '#!/bin/bash' "{ echo system_reset; sleep 5; } >/dev/tcp/10.77.0.1/700$n" >/usr/local/bin/cut-power
chmod +x /usr/local/bin/cut-power; sync
"""

# Starts a new cluster under systemd. Its members reach each other at $peer followed by their number and $end, on the second card.
ETCD = r"""
url() { echo "http://$peer$1$end:2380"; }
cat >/etc/default/etcd <<END
ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
ETCD_ADVERTISE_CLIENT_URLS=http://10.77.0.1$n:2379
ETCD_LISTEN_PEER_URLS=$(url $n)
ETCD_INITIAL_ADVERTISE_PEER_URLS=$(url $n)
ETCD_INITIAL_CLUSTER=db1=$(url 1),db2=$(url 2),db3=$(url 3)
ETCD_HEARTBEAT_INTERVAL=400
ETCD_ELECTION_TIMEOUT=3000
END
systemctl start etcd
"""


@pytest.fixture(scope="session")
def place():
    for guest in ALL:
        await_boot(guest)
    everywhere(SWITCH)
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        subprocess.run(["strip", "-o", Path(folder) / "schism", os.environ["SCHISM"]], check=True)
        yield Path(folder)


@pytest.fixture
def home(place, request):
    home = make_home(place / request.node.name)
    yield home
    if artefacts := os.environ.get("SCHISM_ARTEFACTS"):
        kept = Path(artefacts) / "machines" / home.name
        shutil.rmtree(kept, ignore_errors=True)
        shutil.copytree(home, kept, symlinks=True, ignore=shutil.ignore_patterns("key"))


@pytest.fixture
def prepare(home):
    """Runs a script on all guests, and another after the test."""
    undos = []

    def both(script, undo):
        undos.append(undo)
        everywhere(script, 300)

    yield both
    for undo in reversed(undos):
        everywhere(undo)


@pytest.fixture
def operators_etcd(prepare):
    def start(peer="10.77.1.1", end=""):
        prepare(f"peer='{peer}' end='{end}'{ETCD}", "systemctl kill -s KILL etcd; systemctl stop etcd; systemctl reset-failed; rm -rf /var/lib/etcd/default")
        on(1, "etcdctl --command-timeout 60s put theirs kept")

    return start


class Schism:
    """Starts runs. `before` is the state of the guests when the first one began."""

    def __init__(self, home):
        self.home, self.before, self.runs = home, None, []

    def __call__(self, config, *words):
        self.before = self.before or state()
        self.runs.append(Run(self.home, config, *words))
        return self.runs[-1]

    def heals_alone(self):
        eventually("the guests heal", 180, lambda: state() == self.before)


@pytest.fixture
def schism(home, prepare):
    schism = Schism(home)
    yield schism
    after = state()
    # A test that has failed must not spoil the next.
    if any(run.process.poll() is None for run in schism.runs):
        for run in schism.runs:
            run.kill()
        shutil.copy(home / "output", home / "killed")
        heal(home)
    assert after == schism.before
