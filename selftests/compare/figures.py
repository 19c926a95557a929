#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""The arithmetic of pbft-compare, and its plots and the demo's, on figures that are known."""
import math
import os
import random
import sys
import unittest
from pathlib import Path
from typing import Any, Callable
from unittest.mock import Mock, patch
from xml.etree import ElementTree

TOP = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TOP / "userspace/python"), str(TOP / "selftests/bench")]
import demo_plot  # noqa: E402
import machines  # noqa: E402
from benchlib import demo  # noqa: E402
from pbft_compare import difference, measure, messages, plot, report, svg  # noqa: E402
from pbft_compare.bench import Demand, Outcome  # noqa: E402
from pbft_compare.results import Load, Results, Run  # noqa: E402

PUT, PACED = Load("put", 1), Load("put", 1, 600)
SEED = int(os.environ.get("SEED", 1))


def results(setting: str = "") -> Results:
    made = Results()
    made.setting = [setting]
    for kind, medians in ("kernel", (100, 300, 200)), ("userspace", (400, 300, 1000)):
        made.runs[PUT][kind] = [Run(x, 2 * x, 1e6 / x, [(x, 10)]) for x in medians]
        made.processor[PACED][kind] = [0, 0, 0]
    return made


def lines(picture: str, kind: str) -> list[list[float]]:
    """Return the horizontal positions along each line of a kind, except that of the legend."""
    return [[float(point.split(",")[0]) for point in element.attrib["points"].split()]
            for element in ElementTree.fromstring(picture)
            if element.get("stroke") == svg.COLOURS[kind]][1:]


def measurement(*answers: str) -> measure.Measurement:
    """Return one with a single machine, which has 1000 MiB free and then gives these answers."""
    links = Mock(each=Mock(side_effect=[[x] for x in ("xfs 1000 1048576", *answers)]))
    return measure.Measurement(Mock(links=links, replicas=[Mock()],
                                    options=Mock(ops=None, seconds=2, rate=None)))


def part(histogram: list[list[int]], seconds: float = 2, busy: float = 0) -> dict[str, Any]:
    """Return the results of one pbft-bench."""
    return {"operations": sum(count for _, count in histogram), "histogram_ns": histogram,
            "seconds": seconds, "client_cpu_seconds": busy, "view": 0}


def cluster(kind: str, *parts: dict[str, Any]) -> Mock:
    return Mock(kind=kind, bench=Mock(return_value=Outcome(list(parts))))


def winners(sample: Callable[[str, int], float], rounds: int) -> list[str]:
    """Return the last column of a report with the default loads. @sample gets a kind and round."""
    made = Results()
    for name in "put", "get", "miss":
        for kind in "kernel", "userspace":
            made.processor[Load(name, 64, 1000)][kind] = [sample(kind, i) for i in range(rounds)]
            for clients in 1, 8, 64:
                made.runs[Load(name, clients)][kind] = [
                    Run(sample(kind, i), sample(kind, i), 1e6 / sample(kind, i), [])
                    for i in range(rounds)]
    return [line.split()[-1] for line in report.report(made).splitlines() if line.startswith("  ")]


class Rule(unittest.TestCase):
    def setUp(self) -> None:
        print(f"SEED={SEED}", file=sys.stderr)
        self.random = random.Random(SEED)

    def test_tail_agrees_with_the_tables(self) -> None:
        for t, degrees, chance in ((12.706, 1, 0.05), (9.925, 2, 0.01), (8.610, 4, 0.001),
                                   (5.408, 7, 0.001), (1.962, 999, 0.05)):
            self.assertAlmostEqual(difference.tail(t, degrees) / chance, 1, 2)

    def test_equal_clusters_rarely_differ(self) -> None:
        """The bound is 10 of 200 reports on average, and chance rarely doubles that."""
        draw = self.random
        noises: dict[str, Callable[[str, int], float]] = {
            "wide": lambda kind, i: draw.lognormvariate(5, 0.5),
            "stalls": lambda kind, i: draw.gauss(100, 3) * (10 if draw.random() < 0.1 else 1),
            "drift, and a cost of going first": lambda kind, i: draw.gauss(100, 3) * (1 + i) *
            (1.2 if (kind == "kernel") == (i % 2 == 0) else 1),
            "a bias of 2 percent": lambda kind, i: draw.gauss(102 if kind == "kernel" else 100, 1)}
        for name, sample in noises.items():
            for rounds in 3, 8:
                with self.subTest(name, rounds=rounds):
                    wrong = sum(set(winners(sample, rounds)) != {"-"} for _ in range(200))
                    self.assertLessEqual(wrong, 20)

    def test_a_difference_is_found(self) -> None:
        """One kind takes a fifth less time, and runs vary by 5 percent."""
        for fast in "kernel", "userspace":
            found = [x for _ in range(20) for x in winners(
                lambda kind, i: self.random.lognormvariate(math.log(80 if kind == fast else 100),
                                                           0.05), 8)]
            self.assertEqual(set(found) - {"-"}, {fast})
            self.assertGreater(found.count(fast), 0.9 * len(found))

    def test_one_round_shows_nothing(self) -> None:
        self.assertEqual(winners(lambda kind, i: len(kind), 1), ["-"] * 30)


class Figures(unittest.TestCase):
    def test_time_that_no_tick_has_sampled_counts(self) -> None:
        """Two processors are idle for 2.5 s and wait for 0.5 s. No busy column has the rest."""
        m = measurement("10.0\ncpu 7 0 7 100 50 0 7 0\ncpu0\ncpu1\n",
                        "12.0\ncpu 7 0 7 350 100 0 7 0\ncpu0\ncpu1\n")
        m.run_at_rate(cluster("kernel", part([[2000, 1000]])), PACED)
        self.assertEqual(m.results.processor[PACED]["kernel"], [1000])
        self.assertRegex("\n".join(m.results.notes), "^The kernel cluster has fallen behind.*$")

    def test_processes_share_the_load(self) -> None:
        self.assertEqual([" ".join(x) for x in Demand(5, "-w put", 7, rate=9).split(2)],
                         ["--clients 101-102 -w put --ops 3 --rate 4.500",
                          "--clients 103-105 -w put --ops 4 --rate 4.500"])
        self.assertEqual([len(x.split(8)) for x in (Demand(1, "", 9), Demand(9, "", 3),
                                                    Demand(64, "", seconds=1))], [1, 3, 8])

    def test_results_are_of_all_processes(self) -> None:
        m = measurement()
        m.run(cluster("kernel", part([[1000, 300], [2000, 100]], 1),
                      part([[2000, 580], [9000, 20]], busy=2)), PUT)
        self.assertEqual(m.results.runs[PUT]["kernel"],
                         [Run(2, 9, 500, [(1, 300), (2, 680), (9, 20)])])
        self.assertRegex("\n".join(m.results.notes), "^Some clients used a whole processor.*$")

    def test_the_rate_is_fixed_by_the_slower_kind_in_the_first_round(self) -> None:
        m = measurement()
        for kind, count in ("kernel", 9000), ("userspace", 2410), ("kernel", 100):
            m.run(cluster(kind, part([[1000, count]])), PUT)
        self.assertEqual(m.at_fixed_rate(PUT), PACED)

    def test_stops_before_the_disk_is_full(self) -> None:
        m = measurement("xfs 700 1048576", "xfs 650 1048576")
        m.check_space()
        self.assertRaisesRegex(messages.Failure, "only 650 MiB", m.check_space)

    def test_ratios_are_of_single_rounds(self) -> None:
        text = " ".join(report.report(results()).split())
        self.assertIn("put, 1 client 200 (100-300) 400 (300-1000) 0.25 (0.20-1.00) - 99th", text)
        self.assertIn("0.0 (0.0-0.0) - ", text)

    def test_distribution_has_all_rounds(self) -> None:
        self.assertEqual(plot.distribution(results().runs[PUT]["kernel"]),
                         [(100, 1 / 3), (200, 2 / 3), (300, 1)])
        (fast,), (slow,) = (lines(plot.plot(results()), kind) for kind in svg.COLOURS)
        self.assertTrue(fast[0] < fast[-1] == slow[0] < slow[-1])

    def test_text_stays_text(self) -> None:
        odd = results("</text>&\033[2J\udcff")
        shown = r"</text>&\x1b[2J\udcff"
        self.assertIn(shown, [x.text for x in ElementTree.fromstring(plot.plot(odd))])
        self.assertIn(shown, report.report(odd))

    def test_demo_draws_both_of_its_tables(self) -> None:
        counts = [dict.fromkeys(("put", "ext4", "get"), Mock(path=path)) for path in (50, 200)]
        guest = Mock(results=lambda name, *_, **__: [
            {"latency_ns": {"p50": 50 if name == demo.KERNEL else 200}, "throughput": 1}])
        with patch.object(machines, "compare", return_value=counts), \
                patch.object(demo, "Guest", return_value=guest):
            for table, rows in (machines.summary(True), 3), (demo.summary(True), 4):
                short, long = (lines(demo_plot.draw(table), kind) for kind in svg.COLOURS)
                self.assertEqual([(a[1] - a[0]) / (b[1] - b[0]) for a, b in zip(short, long)],
                                 [0.25] * rows)


if __name__ == "__main__":
    unittest.main()
