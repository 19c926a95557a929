# SPDX-License-Identifier: GPL-2.0
"""The course of a comparison: check, set up, measure, remove, report."""
import json
import signal
from typing import Optional, Union

from .cluster import set_up
from .machines import Machines
from .measure import measure
from .messages import Failure, progress, say
from .options import Options, parse
from .plot import plot
from .remote import Links
from .report import report
from .results import Results

EXIT_FAILED, EXIT_OUTPUT = 1, 4


def compare(links: Links, options: Options) -> Optional[Results]:
    progress("checking the machines")
    machines = Machines(links, options)
    if options.clean:
        machines.remove_leftovers()
        say("nothing is left of comparisons that have ended")
        return None
    machines.check()
    machines.remove_leftovers()
    return measure(machines, set_up(machines))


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


def main(version: str) -> int:
    options = parse(version)
    signals: list[int] = []
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:     # as under nohup
            signal.signal(number, lambda received, _: signals.append(received))
    links = Links(options.timeout, signals)
    results, status = None, EXIT_FAILED
    try:
        results, status = compare(links, options), 0
    except Failure as failure:
        for reason in failure.args:
            say(reason)
    except (json.JSONDecodeError, KeyError) as e:
        say(f"a program on {options.client} does not answer as in release {version}: {e!r}")
    finally:
        if not clean_up(links):
            status = EXIT_FAILED
    if results and not write(1, "the results", report(results)):
        status = EXIT_OUTPUT
    if results and options.plot and not write(options.plot, options.plot, plot(results)):
        status = EXIT_OUTPUT
    return 128 + signals[0] if signals else status
