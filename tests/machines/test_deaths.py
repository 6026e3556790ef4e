"""After a SIGKILL of schism, the guests undo its faults by themselves, and `schism heal` removes the servers that it has started."""

from rig import ask, await_boot, eventually, heal, on, sequence
from test_effects import POWER

SUPERVISED = {"cluster": {"supervised": {"unit": "etcd.service", "stop": "systemctl stop etcd", "allow_faults": True}}}
LEFT = "grep schism-fuse /proc/mounts || ls -d /var/tmp/schism* /run/schism 2>/dev/null | grep ."


def runs_without_faults():
    eventually("db2 heals", 180, lambda: ask(2, f"pgrep -x etcd && ! {{ {LEFT}; }}").returncode == 0)


def test_during_a_kill_of_the_operators_server(schism, operators_etcd, home):
    operators_etcd()
    run = schism(SUPERVISED | sequence("kill@n2", lasting="10m"))
    run.step(0, "verify")
    run.kill()
    assert ask(2, "pgrep -x etcd").returncode == 1
    schism.heals_alone()
    heal(home)
    assert on(2, "etcdctl --command-timeout 60s get --prefix ''") == "theirs\nkept"


def test_during_a_kill_with_the_simulated_disk(schism, home):
    run = schism(sequence("lose-unsynced@n2", lasting="10m"))
    run.step(0, "verify")
    run.kill()
    on(2, "grep schism-fuse /proc/mounts && ! pgrep -x etcd")
    runs_without_faults()
    assert "removed its servers from n1, n2, n3" in heal(home)
    assert (run.folder() / "nodes/n2/schism-etcd.log").stat().st_size > 0


def test_after_a_reset(schism, home):
    run = schism(sequence(POWER, "lose-unsynced@n2", lasting="3s"))
    run.step(0, "heal-verify")
    run.kill()
    await_boot(2)
    runs_without_faults()
    heal(home)


def test_while_a_guest_is_down(schism, home):
    run = schism(sequence(POWER, lasting="10m"))
    run.step(0, "inject")
    run.kill()
    eventually("db2 goes down", 60, lambda: ask(1, "ping -c 1 -W 1 db2").returncode != 0)
    await_boot(2)
    heal(home)
