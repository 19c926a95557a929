#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0
"""The arithmetic of pbft-compare, and its plots and the demo's, on figures that are known."""
import sys
import unittest
from pathlib import Path
from unittest.mock import Mock, patch
from xml.etree import ElementTree

TOP = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path[:0] = [str(TOP / "userspace/python"), str(TOP / "selftests/bench")]
import demo_plot  # noqa: E402
import machines  # noqa: E402
from benchlib import kernel, store  # noqa: E402
from pbft_compare import measure, messages, plot, report, svg  # noqa: E402
from pbft_compare.results import Load, Results, Run  # noqa: E402

PUT = Load("put", 1)


def results(setting: str = "") -> Results:
    made = Results()
    made.setting = [setting]
    for kind, medians in ("kernel", (100, 300, 200)), ("userspace", (400, 300, 1000)):
        made.runs[PUT][kind] = [Run(x, 2 * x, 1e6 / x, 0, [(x, 10)]) for x in medians]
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
                                    options=Mock(ops=None, seconds=2)))


class Figures(unittest.TestCase):
    def test_time_that_no_tick_has_sampled_counts(self) -> None:
        """Two processors are idle for 2.5 s and wait for 0.5 s. No busy column has the rest."""
        m = measurement("10.0\ncpu 7 0 7 100 50 0 7 0\ncpu0\ncpu1\n",
                        "12.0\ncpu 7 0 7 350 100 0 7 0\ncpu0\ncpu1\n")
        m.run(Mock(kind="kernel", bench=lambda *_: {
            "operations": 999, "throughput": 499.5, "latency_ns": {"p50": 2000, "p99": 9000},
            "histogram_ns": [[2000, 999]], "view": 0, "seconds": 2, "client_cpu_seconds": 2}), PUT)
        self.assertEqual(m.results.runs[PUT]["kernel"], [Run(2, 9, 499.5, 1000, [(2, 999)])])
        self.assertRegex("\n".join(m.results.notes), "^The clients used a whole processor.*$")

    def test_stops_before_the_disk_is_full(self) -> None:
        m = measurement("xfs 700 1048576", "xfs 650 1048576")
        m.check_space()
        self.assertRaisesRegex(messages.Failure, "only 650 MiB", m.check_space)

    def test_ratios_are_of_single_rounds(self) -> None:
        text = " ".join(report.report(results()).split())
        self.assertIn("put, 1 client 200 (100-300) 400 (300-1000) 0.25 (0.20-1.00) 99th", text)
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
        counts = [dict.fromkeys(("put", "get"), Mock(path=path)) for path in (50, 200)]
        row = dict(work="put", clients=8, latency={"median": 0.25}, throughput={"median": 3})
        with patch.object(machines, "compare", return_value=counts), \
                patch.object(store, "by_clock", return_value=[row, row]):
            for table in machines.summary(True), kernel.demo(True):
                short, long = (lines(demo_plot.draw(table), kind) for kind in svg.COLOURS)
                self.assertEqual([(a[1] - a[0]) / (b[1] - b[0]) for a, b in zip(short, long)],
                                 [0.25, 0.25])


if __name__ == "__main__":
    unittest.main()
