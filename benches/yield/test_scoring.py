"""Tests what decides the figures, without a cluster: `python3 benches/yield/test_scoring.py`."""

import unittest

import reach
import scoring
from listen import Heard
from systems import NAMES, Json, System
from trials import owners

ETCD = System("etcd").facts


def finding(code: str, text: str = "", standing: str = "new") -> Json:
    return {"codes": [code], "text": text, "standing": standing, "run": None}


def cluster(fired: str, *findings: Json, cpu: float = 60) -> Json:
    events = dict.fromkeys(fired.split(), cpu - 10)
    return {"verdict": "fail" if findings else "pass", "heard": True, "cpu": cpu, "near": events, "fired": events, "findings": findings}


def trial(*clusters: Json, arm: str = "a") -> Json:
    return {"arm": arm, "folder": arm, "cpu": max(it["cpu"] for it in clusters), "load": 2, "others": 0.5, "clusters": clusters}


def reported(*clusters: Json) -> set[str]:
    return scoring.reported(ETCD, trial(*clusters))


class Scoring(unittest.TestCase):
    def test_a_report_needs_the_signature_and_a_firing_in_the_same_cluster(self) -> None:
        self.assertEqual(reported(cluster("17529", finding("poll-skip"))), {"17529"})
        self.assertEqual(reported(cluster("17529"), cluster("", finding("poll-skip"))), set())
        self.assertEqual(reported(cluster("17529", finding("diverged"))), set())
        self.assertEqual(reported(cluster("17529", finding("poll-skip", standing="documented"))), set())

    def test_a_crash_needs_the_words_of_its_bug(self) -> None:
        self.assertEqual(reported(cluster("18055 18810", finding("crashed", "a nil pointer"))), {"18810"})
        self.assertEqual(reported(cluster("18055 18810", finding("crashed", "out of memory"))), set())

    def test_one_finding_never_counts_for_two_bugs(self) -> None:
        both, one, other = (cluster(it, finding("diverged")) for it in ("13766 18667", "18667", "13766"))
        self.assertEqual(len(reported(both, both)), 1)
        self.assertEqual(reported(both, one), {"18667"})
        self.assertEqual(reported(both, one, other), {"13766", "18667"})

    def test_arms_are_compared_at_the_processor_time_of_the_shortest_valid_trial(self) -> None:
        early, late = cluster("18667", finding("diverged")), cluster("17529", finding("poll-skip"), cpu=120)
        unheard = {**cluster("", cpu=1), "heard": False}
        text = scoring.table(ETCD, [trial(early, late), trial(cluster("18089", finding("no-recovery")), arm="b"), trial(unheard, arm="c")])
        self.assertIn("| a | 1.0 (1) | 1.0 (1) | 1.0 (1) | 2.0 (2) | 2 | 2.0 | 2 | 50% |", text)
        self.assertIn("| b | 1.0 (1) | 0.0 (0) | 0.0 (0) | 0.0 (0) | 0 | 1.0 | 2 | 50% |", text)
        self.assertRegex(text, r"\[17529\].*\| 0.50 / 0.50 / 0.50 \| 0 / 0 / 0 \|")
        self.assertIn("- b: 1 × no-recovery, new; fired: 18089", text)
        self.assertNotIn("| c |", text)
        self.assertIn("- c: ", text)

    def test_a_cluster_belongs_to_the_process_with_its_run_or_else_with_its_times(self) -> None:
        processes = {1: Heard(110, 130, []), 2: Heard(110.2, 130.2, ["/runs/a/b/log.txt"]), 3: Heard(120, 150, [])}
        clusters = [(10.2, 20, None), (10, 20, "a/b"), (20, 30.1, None), (50.1, 0, "a/c"), (35, 5, None)]
        events = [dict(zip(("began", "seconds", "run"), it)) for it in clusters]
        self.assertEqual(owners(processes, events, 100), {0: 1, 1: 2, 2: 3, 3: 3})

    def test_only_changes_of_code_are_places(self) -> None:
        old = ["a()", "// why", "b()", "c()", "d()", "e()"]
        new = ["a() // how", "b()", "x()", "d()", "y()", "  e()"]
        self.assertEqual(list(reach.changes(old, new)), [(4, 4), (5, 5)])

    def test_each_bug_has_a_probe_and_known_codes(self) -> None:
        for system in map(System, NAMES):
            code = [text for how in ("before", "instead") for texts in system.lines(how).values() for text in texts]
            code += [path.read_text() for path in system.files().values()]
            for name, bug in system.bugs.items():
                self.assertTrue(any(f'"{name}"' in text for text in code), name)
                self.assertLessEqual(set(bug["shows"]), set(system.facts["codes"]), name)
            self.assertLessEqual({it.stem for it in system.folder.glob("pinned/*")}, set(system.bugs))


if __name__ == "__main__":
    unittest.main()
