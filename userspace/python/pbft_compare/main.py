# SPDX-License-Identifier: GPL-2.0
"""The course of a comparison: check, set up, measure, remove, report."""
import contextlib
import json
import os
import signal
import time
from typing import Iterator, Optional, Union

from . import data
from .cluster import set_up
from .machines import Machines
from .measure import measure
from .messages import Failure, progress, say
from .options import DATA, Options, parse
from .plot import plot
from .remote import Links
from .report import report
from .results import Results

EXIT_FAILED, EXIT_USAGE, EXIT_OUTPUT = 1, 2, 4
SAVING = 0.05   # of the time, at most, goes to saving the results so far


def compare(links: Links, options: Options, version: str) -> Iterator[Results]:
    progress("checking the machines")
    machines = Machines(links, options)
    if options.clean:
        machines.remove_leftovers()
        say("nothing is left of comparisons that have ended")
        return
    machines.check()
    machines.remove_leftovers()
    yield from measure(machines, set_up(machines), version)


def clean_up(links: Links) -> bool:
    changed = any(link.changed for link in links.all)
    if changed:
        progress("removing the temporary clusters")
    problems = links.close()
    for problem in problems:
        say(problem)
    if changed and not problems:
        say("the temporary clusters are removed")
    return not problems


def write(file: Union[int, str], name: str, text: str) -> bool:
    try:
        with open(file, "w", encoding="utf-8", closefd=isinstance(file, str)) as output:
            output.write(text)
    except OSError as e:
        say(f"cannot write {name}: {e.strerror}")
        return False
    return True


def publish(results: Results, options: Options) -> bool:
    """Write all that the options ask for, also if a part of it fails."""
    tables, picture, written = report(results), plot(results), []
    if options.output:
        try:
            # The file may be of a later release, and have fields that this one would drop.
            if not options.is_saved(os.path.join(options.output, DATA)):
                data.save(results, options.output)
        except OSError as e:
            say(f"cannot write {os.path.join(options.output, DATA)}: {e.strerror}")
            written.append(False)
        files = {**data.tables(results), "report.txt": tables, "latency.svg": picture}
        for name, text in files.items():
            path = os.path.join(options.output, name)
            written.append(write(path, path, text))
    if options.plot:
        written.append(write(options.plot, options.plot, picture))
    return write(1, "the results", tables) and all(written)


def run(options: Options, version: str, signals: list[int]) -> tuple[Optional[Results], int]:
    """Return what has been measured, however the comparison ends, and the exit status."""
    links = Links(options.timeout, signals)
    results, reasons, due = None, [], 0.0
    try:
        for results in compare(links, options, version):
            if options.output and (start := time.monotonic()) >= due:
                # This is for a kill or a crash. publish() tries again, and reports an error.
                with contextlib.suppress(OSError):
                    data.save(results, options.output)
                due = start + (time.monotonic() - start) / SAVING
    except Failure as failure:
        reasons = list(failure.args)
    except (json.JSONDecodeError, KeyError) as e:
        reasons = [f"a program on {options.client} does not answer as in release {version}: {e!r}"]
    finally:
        for reason in reasons:
            say(reason)
        removed = clean_up(links)
    if results and reasons:
        results.note(f"The reason for its early end: {reasons[0]}")
    return results, 0 if removed and not reasons else EXIT_FAILED


def main(version: str) -> int:
    options = parse(version)
    if options.saved is not None:
        try:
            saved = data.load(options.saved)
        except Failure as failure:
            say(*failure.args)
            return EXIT_USAGE
        return 0 if publish(saved, options) else EXIT_OUTPUT
    signals: list[int] = []
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:     # as under nohup
            signal.signal(number, lambda received, _: signals.append(received))
    results, status = run(options, version, signals)
    if results and not publish(results, options):
        status = EXIT_OUTPUT
    return 128 + signals[0] if signals else status
