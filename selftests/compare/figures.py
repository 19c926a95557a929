#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""The arithmetic of pbft-compare, and its plots and the demo's, on figures that are known."""
import csv
import json
import math
import os
import random
import sys
import tempfile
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
from pbft_compare import data, difference, measure, messages, plot, report, svg  # noqa: E402
from pbft_compare.bench import Demand, Outcome  # noqa: E402
from pbft_compare.options import rates  # noqa: E402
from pbft_compare.results import KINDS, Host, Load, Probe, Results, Run, Setting  # noqa: E402
from pbft_compare.summary import summarize  # noqa: E402
from pbft_compare.workloads import DEFAULT, workload  # noqa: E402

PUT, PACED = Load("put", 1), Load("put", 1, 600)
SEED = int(os.environ.get("SEED", 1))


def run(number: int, kind: str, load: Load, us: float) -> Run:
    """Return one whose operations all take this long, and as much processor time."""
    return Run(number, kind, *load, 100, 0, 10, 1, load.rate or 1e6 / us, us, us, us, 2 * us,
               2 * us, us if load.rate else None, 0, 0, [(us, 10)])


def results(machine: str = "m", loads: tuple[Load, ...] = (PUT,)) -> Results:
    """The latencies grow with the rate."""
    medians = {"kernel": (100, 400, 200), "userspace": (400, 400, 3200)}
    return Results(
        Setting(rounds=3, client_machine=machine), [Host(machine, "10.0.0.1", 2, 0, "/")], [],
        [Probe(1, kind, machine, 100, 500) for kind in KINDS],
        [run(i + 1, kind, load, medians[kind][i] * (1 + load.rate / 600))
         for i in range(3) for load in loads for kind in KINDS], True)


def lines(picture: str, kind: str) -> list[list[float]]:
    """Return the horizontal positions along each line of a kind, except that of the legend."""
    return [[float(point.split(",")[0]) for point in element.attrib["points"].split()]
            for element in ElementTree.fromstring(picture)
            if element.get("stroke") == svg.COLOURS[kind]][1:]


def measurement(*answers: str, warmup: float = 0) -> measure.Measurement:
    """Return one with a single machine, which has 1000 MiB free and then gives these answers."""
    links = Mock(each=Mock(side_effect=[[x] for x in ("xfs 1000 1048576", *answers)]))
    return measure.Measurement(Mock(links=links, replicas=[Mock()]),
                               Results(Setting(seconds=2, warmup_seconds=warmup), [], [], [], []))


def part(histogram: list[list[int]], seconds: float = 2, busy: float = 0) -> dict[str, Any]:
    """Return the results of one pbft-bench."""
    return {"operations": sum(count for _, count in histogram), "histogram_ns": histogram,
            "seconds": seconds, "client_cpu_seconds": busy, "view": 0, "retransmits": 1,
            "latency_ns": {"mean": histogram[0][0]}}


def cluster(kind: str, *parts: dict[str, Any]) -> Mock:
    return Mock(kind=kind, bench=Mock(return_value=Outcome(list(parts))))


def winners(sample: Callable[[str, int], float], rounds: int, names: str = "put") -> list[str]:
    """Return the last column of a report with the default loads. @sample gets a kind and round."""
    loads = [load for name in names.split(",") for load in (
        *(Load(name, clients) for clients in (1, 8, 64)),
        *(Load(name, 64, rate) for rate in (250, 500, 750, 900)))]
    runs = [run(i, kind, load, sample(kind, i))._replace(
        p99_us=sample(kind, i), throughput=1e6 / sample(kind, i), processor_us=sample(kind, i))
        for load in loads for kind in KINDS for i in range(rounds)]
    return [row.better for row in summarize(Results(Setting(), [], [], [], runs)) if row.better]


class Rule(unittest.TestCase):
    def setUp(self) -> None:
        print(f"SEED={SEED}", file=sys.stderr)
        self.random = random.Random(SEED)

    def test_tail_agrees_with_the_tables(self) -> None:
        for t, degrees, chance in ((12.706, 1, 0.05), (9.925, 2, 0.01), (8.610, 4, 0.001),
                                   (5.408, 7, 0.001), (1.962, 999, 0.05)):
            self.assertAlmostEqual(difference.tail(t, degrees) / chance, 1, 2)

    def test_interval_agrees_with_a_calculation_by_hand(self) -> None:
        """The logarithms are 1, 2 and 3, so the interval is 2 +- 4.303 / sqrt(3)."""
        found = difference.estimate([math.exp(x) for x in (1, 2, 3)])
        self.assertEqual([round(math.log(x or 0), 3) for x in found], [2, -0.484, 4.484])
        self.assertEqual(difference.estimate([5]), (5, None, None))
        self.assertEqual(difference.estimate([0, 5]), (2.5, None, None))

    def test_intervals_cover_the_true_value(self) -> None:
        """1900 of 2000 should, with a standard deviation of 10."""
        for rounds in 2, 8:
            found = [difference.estimate([self.random.lognormvariate(5, 0.3)
                                          for _ in range(rounds)]) for _ in range(2000)]
            covered = sum((x.low or 0) < math.exp(5) < (x.high or 0) for x in found)
            self.assertAlmostEqual(covered, 1900, delta=45)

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
        for fast in KINDS:
            for names, share in ("put", 0.9), (DEFAULT, 0.7):
                found = [x for _ in range(20) for x in winners(
                    lambda kind, i: self.random.lognormvariate(
                        math.log(80 if kind == fast else 100), 0.05), 8, names)]
                self.assertEqual(set(found) - {"-"}, {fast})
                self.assertGreater(found.count(fast), share * len(found))

    def test_one_round_shows_nothing(self) -> None:
        self.assertEqual(winners(lambda kind, i: len(kind), 1), ["-"] * 21)


class Figures(unittest.TestCase):
    def test_time_that_no_tick_has_sampled_counts(self) -> None:
        """Two processors are idle for 2.5 s and wait for 0.5 s. No busy column has the rest."""
        m = measurement("10.0\ncpu 7 0 7 100 50 0 7 0\ncpu0\ncpu1\n",
                        "12.0\ncpu 7 0 7 350 100 0 7 0\ncpu0\ncpu1\n", warmup=0.5)
        m.run(cluster("kernel", part([[2000, 800]])), PACED)
        # The warm-up adds 200 operations.
        self.assertEqual(m.results.runs[0].processor_us, 1000)
        self.assertRegex("\n".join(m.results.notes), "^The kernel cluster has fallen behind.*$")

    def test_processes_share_the_load(self) -> None:
        self.assertEqual([" ".join(x) for x in Demand(5, "-w put", 7, rate=9).split(2)],
                         ["--clients 101-102 -w put --warmup 0ms --ops 3 --rate 4.500",
                          "--clients 103-105 -w put --warmup 0ms --ops 4 --rate 4.500"])
        self.assertEqual([len(x.split(8)) for x in (Demand(1, "", 9), Demand(9, "", 3),
                                                    Demand(64, "", seconds=1))], [1, 3, 8])
        self.assertEqual(len(Demand(64, "", 0, 2, 10, 0.2).split(8)), 2)

    def test_results_are_of_all_processes(self) -> None:
        m = measurement()
        m.run(cluster("kernel", part([[1000, 300], [2000, 100]], 1),
                      part([[2000, 580], [9000, 20]], busy=2)), PUT)
        self.assertEqual(m.results.runs, [Run(0, "kernel", *PUT, 100, 0, 1000, 2, 500, 1.6, 2, 2, 9,
                                              9, None, 2, 0, [(1, 300), (2, 680), (9, 20)])])
        self.assertRegex("\n".join(m.results.notes), "^Some clients used a whole processor.*$")

    def test_the_rates_are_fixed_by_the_slower_kind_in_the_first_round(self) -> None:
        m = measurement()
        m.options.rate = rates("90%,50%,7,600")
        for m.round, count in (1, 2410), (2, 100):
            m.run(cluster("kernel", part([[1000, 9000]])), PUT)
            m.run(cluster("userspace", part([[1000, count]])), PUT)
        self.assertEqual([x.rate for x in m.at_fixed_rates(PUT)], [7, 600, 1100])

    def test_sizes(self) -> None:
        for text, name, options in (("4/0", "4/0", "-w 4096/0"), ("0/4096B", "0/4", "-w 0/4096"),
                                    ("0.5/8B", "512B/8B", "-w 512/8"),
                                    ("put:100B", "put", "-w put --value-size 100"),
                                    ("put:1K", "put:1", "-w put --value-size 1024")):
            self.assertEqual((workload(text).name, workload(text).options), (name, options))
            self.assertEqual(workload(name), workload(text))
        for text in "", "4", "4/", "1/2/3", "60/0", "-1/0", "0.3/0", "put:", "put:0", "miss:1":
            self.assertRaises(ValueError, workload, text)

    def test_stops_before_the_disk_is_full(self) -> None:
        m = measurement("xfs 700 1048576", "xfs 650 1048576")
        m.check_space()
        self.assertRaisesRegex(messages.Failure, "only 650 MiB", m.check_space)

    def test_ratios_are_of_single_rounds(self) -> None:
        text = " ".join(report.report(results()).split())
        self.assertIn("put, 1 client 200 (36-1119) 800 (41-15788) 0.25 (0.01-7.83) - 99th", text)
        self.assertEqual(report.figure(difference.estimate([100, 400])), "200 (wide)")

    def test_a_run_without_its_partner_is_only_in_the_data(self) -> None:
        cut = results()._replace(complete=False)
        del cut.runs[-1]
        self.assertEqual({row.rounds for row in summarize(cut)}, {2})
        self.assertIn("at least 2 of its 3 rounds", " ".join(report.report(cut).split()))
        self.assertEqual(len(json.loads(data.as_json(cut))["runs"]), 5)

    def test_latency_is_drawn_against_load(self) -> None:
        """The curves are those of the 99th percentile and the median, of each kind."""
        picture = plot.plot(results(loads=(PACED, PACED._replace(rate=1800))))
        curves = [[tuple(map(float, point.split(","))) for point in x.attrib["points"].split()]
                  for x in ElementTree.fromstring(picture) if x.get("stroke-width") == "1.5"]
        (left, low), (right, high) = curves[2]
        self.assertAlmostEqual((right - left) / plot.WIDTH, 1200 / 2000, 2)
        self.assertGreater(low, high)
        # The latency doubles with that rate, and the axis is logarithmic.
        self.assertEqual([round((low - x[0][1]) / (low - high), 1) for x in curves], [1, 3, 0, 2])

    def test_distribution_has_all_rounds(self) -> None:
        self.assertEqual(plot.distribution(results().paired()[PUT]["kernel"]),
                         [(100, 1 / 3), (200, 2 / 3), (400, 1)])
        (fast,), (slow,) = (lines(plot.plot(results()), kind) for kind in svg.COLOURS)
        self.assertTrue(fast[0] < fast[-1] == slow[0] < slow[-1])

    def test_text_stays_text(self) -> None:
        odd = results("</text>&\033[2J\udcff")
        shown = r"</text>&\x1b[2J\udcff"
        self.assertIn(shown, "".join(ElementTree.fromstring(plot.plot(odd)).itertext()))
        self.assertIn(shown, data.tables(odd)["machines.csv"])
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


class Data(unittest.TestCase):
    def setUp(self) -> None:
        self.results = results('a,"b', (PUT, PACED))

    def load(self, text: str) -> Results:
        with tempfile.NamedTemporaryFile("w") as file:
            print(text, file=file, flush=True)
            return data.load(file.name)

    def test_json_has_everything(self) -> None:
        self.assertEqual(self.load(data.as_json(self.results)), self.results)

    def test_csv(self) -> None:
        files = {name: list(csv.DictReader(text.splitlines()))
                 for name, text in data.tables(self.results).items()}
        self.assertEqual(files["machines.csv"][0]["name"], 'a,"b')
        self.assertEqual([x["p50_us"] for x in files["rounds.csv"]],
                         [x["latency_us"] for x in files["histograms.csv"]])
        self.assertEqual(len(files["rounds.csv"]), 12)
        first = files["summary.csv"][0]
        self.assertEqual([first[x] for x in ("figure", "rounds", "kernel", "userspace", "ratio")],
                         ["p50_us", "3", "200.0", "800.0", "0.25"])
        self.assertAlmostEqual(float(first["kernel_high"]), 200 * 2**(4.303 / 3**0.5), 0)

    def test_damaged_data_are_refused_or_drawn(self) -> None:
        """Each field in turn gets values that a hand or another program might give it."""
        saved, refused = json.loads(data.as_json(self.results)), 0
        for record in saved, saved["setting"], saved["machines"][0], saved["probes"][0], \
                saved["runs"][0], saved["runs"][2]:
            for name, good in record.items():
                for record[name] in None, 0, -1, 1e300, math.nan, 10**13, "x", [], [[0, 0]]:
                    try:
                        found = self.load(json.dumps(saved))
                    except messages.Failure:
                        refused += 1
                        continue
                    with self.subTest(name, value=record[name]):
                        ElementTree.fromstring(plot.plot(found))
                        self.assertTrue(report.report(found) and data.tables(found))
                record[name] = good
        self.assertGreater(refused, 400)
        self.assertRaisesRegex(messages.Failure, "has format 2", self.load, '{"format": 2}')


if __name__ == "__main__":
    unittest.main()
