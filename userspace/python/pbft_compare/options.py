# SPDX-License-Identifier: GPL-2.0
"""The command line."""
import argparse
import ipaddress
import math
import os
import re
import shlex
import sys
from fractions import Fraction
from typing import Callable, NamedTuple, NoReturn, Optional

from .messages import say
from .workloads import DEFAULT, Workload, workload

MACHINES_MAX = 64   # PBFT_N_MAX
CLIENTS_MAX = 256
NANOSECONDS = {"ns": 1, "us": 10**3, "\u00b5s": 10**3, "\u03bcs": 10**3, "ms": 10**6, "s": 10**9,
               "min": 60 * 10**9, "m": 60 * 10**9, "h": 3600 * 10**9, "d": 86400 * 10**9}
BYTES = {"K": 2.0**10, "M": 2.0**20, "G": 2.0**30}
RATES = "25%,50%,75%,90%"
DATA = "results.json"
HELP = """\
usage: pbft-compare [OPTION...] MACHINE[=ADDRESS]...
       pbft-compare --from DIR [-o DIR] [--plot FILE]

Measure kernel and userspace replicas on four or more machines, in two temporary clusters.
Each needs kpbft-tools, the module, and a login as root or with sudo, without a password.
ADDRESS is where the others reach it; default: where ssh has reached it, else its name.

      --via COMMAND        reach a machine by "COMMAND MACHINE sh" instead of ssh;
                           {} in COMMAND gives the machine another place
      --client MACHINE     run the clients there; default: on the last machine
  -o, --output DIR         save all rounds and histograms there as JSON and CSV, with
                           the tables and the picture
      --plot FILE          draw latency against load, and its distributions, as SVG
      --from DIR           measure nothing, but use the data that -o has saved there
      --workloads LOADS    any of put[:SIZE], get[:SIZE], miss, and REQUEST/REPLY, the
                           sizes of an empty operation; a size is in KB, or in bytes as
                           in 100B; default put,get,miss,0/0,4/0,0/4
      --clients LIST       numbers of concurrent clients; default 1,8,64
      --rounds N           run each load this often on each cluster; default 8
  -s, --seconds S          length of each run; default 2
  -n, --ops N              run this many operations instead
      --rate LIST          offered loads, in operations a second or in percent of the
                           slower kind's throughput; default 25%,50%,75%,90%
      --spin USEC          both kinds' daemons poll this long before they sleep; default 0
      --port PORT          use this port and the next, for UDP and TCP; default 7100
      --dir DIR            keep the files below DIR on each machine; default:
                           /var/lib/pbft if it exists, else /var/lib
      --journal-size SIZE  size of each of a machine's two journals; default 256M
      --set Key=Value      a setting for pbftctl init; may be repeated
  -t, --timeout S          give up on a silent machine or cluster; default 60
      --clean              only remove what a crash of a machine has left there
  -h, --help
  -V, --version

Exit status: 0 success; 1 a check, a machine or a removal failed; 2 invalid arguments;
4 the results cannot be written; 128 and the signal's number after an interrupt.
"""


class Target(NamedTuple):
    name: str
    address: str    # empty unless the user gives one


class Rate(NamedTuple):
    amount: int
    relative: bool  # @amount is in percent of a throughput

    def of(self, throughput: float) -> int:
        if not self.relative:
            return self.amount
        return max(1, int(float(f"{throughput * self.amount / 100:.2g}")))


class Options(argparse.Namespace):
    machines: list[Target]
    via: list[str]
    client: str
    plot: Optional[str]
    output: Optional[str]
    saved: Optional[str]
    workloads: list[Workload]
    clients: list[int]
    rounds: int
    seconds: float
    ops: Optional[int]
    rate: list[Rate]
    spin: int
    port: int
    dir: Optional[str]
    journal_size: int
    set: list[str]
    timeout: int
    clean: bool

    def is_saved(self, path: str) -> bool:
        """Tell whether this is the file that --from reads."""
        return self.saved is not None and os.path.realpath(path) == os.path.realpath(self.saved)

    def reach(self, name: str) -> list[str]:
        """Return the command that runs its further arguments on a machine."""
        if any("{}" in word for word in self.via):
            return [word.replace("{}", name) for word in self.via]
        return [*self.via, name]


class Parser(argparse.ArgumentParser):
    def format_help(self) -> str:
        return HELP

    def error(self, message: str) -> NoReturn:
        say(f"{message}; see pbft-compare --help")
        sys.exit(2)


def refuse(text: str, expected: str) -> NoReturn:
    raise argparse.ArgumentTypeError(f'"{text}" is not {expected}')


def quantity(text: str, units: dict[str, float]) -> float:
    """Read a value of pbft-options(7). Return NaN, which is in no range, if it is none."""
    if re.fullmatch("0x[0-9a-fA-F]{1,16}", text):
        return float(int(text, 16))
    found = re.fullmatch(rf"([0-9]*\.?[0-9]+(?:e-?[0-9]+)?)({'|'.join(units)})?", text)
    return float(found[1]) * units.get(found[2], 1) if found else math.nan


def number(low: int, high: int) -> Callable[[str], int]:
    def parse(text: str) -> int:
        value = quantity(text, {})
        if not (low <= value <= high and value.is_integer()):
            refuse(text, f"a whole number from {low} to {high}")
        return int(value)

    return parse


def time_in(unit: str, text: str) -> float:
    """Read a time of pbft-options(7) in the unit that a bare number has, or return NaN."""
    part = rf"([0-9]+(?:\.[0-9]*)?|\.[0-9]+) *({'|'.join(NANOSECONDS)}) *"
    if not re.fullmatch(f"(?:{part})+", text):
        return quantity(text, {})
    parts = [Fraction(count) * NANOSECONDS[name] for count, name in re.findall(part, text)]
    exact = all(ns.denominator == 1 for ns in parts) and sum(parts) < 2**64
    return float(sum(parts) / NANOSECONDS[unit]) if exact else math.nan


def duration(text: str) -> float:
    value = time_in("s", text)
    return value if 0.1 <= value <= 3600 else refuse(text, "a time from 100ms to 1h")


def microseconds(text: str) -> int:
    value = time_in("us", text)
    return math.ceil(value) if 0 <= value <= 10**6 else refuse(text, "a time from 0 to 1s")


def size(text: str) -> int:
    value = quantity(text, BYTES)
    return int(value) if 2**24 <= value <= 2**40 else refuse(text, "a size from 16M to 1024G")


def is_address(text: str) -> bool:
    try:
        return "%" not in str(ipaddress.ip_address(text))
    except ValueError:
        return bool(re.fullmatch(r"\w[\w.-]{0,252}", text, re.ASCII))


def machine_name(text: str) -> str:
    """A name can be no option, and means nothing to a shell that --via or ssh passes it to."""
    if not re.fullmatch(r"\w[\w.@:/+-]*", text):
        refuse(text, "a machine's name, which has a letter or digit, and then also . @ : / + or -")
    return text


def target(text: str) -> Target:
    name, given, address = text.partition("=")
    address = address.removeprefix("[").removesuffix("]")
    if given and not is_address(address):
        refuse(address, "a host name or an IP address without a port")
    return Target(machine_name(name), address)


def words(text: str) -> list[str]:
    try:
        return shlex.split(text) or refuse(text, "a command")
    except ValueError as e:
        refuse(text, f"a command: {str(e).lower()}")


def workloads(text: str) -> list[Workload]:
    try:
        return list(dict.fromkeys(map(workload, text.split(","))))
    except ValueError as e:
        raise argparse.ArgumentTypeError(e) from e


def rates(text: str) -> list[Rate]:
    return [Rate(number(1, 1000)(x[:-1]), True) if x.endswith("%") else
            Rate(number(1, 10**7)(x), False) for x in dict.fromkeys(text.split(","))]


def setting(text: str) -> str:
    return text if re.fullmatch(r"[A-Za-z]+ *=[ -~]+", text) else refuse(text, "Key=Value")


def directory(text: str) -> str:
    return text if text.startswith("/") and text.isprintable() else refuse(text, "an absolute path")


def output_file(text: str) -> str:
    parent = os.path.dirname(text) or "."
    if not text or os.path.isdir(text):
        refuse(text, "the name of a file")
    if not os.path.isdir(parent):
        refuse(parent, "a directory")
    if not os.access(text if os.path.exists(text) else parent, os.W_OK):
        refuse(text, "writable")
    return text


def output_directory(text: str) -> str:
    if os.path.isdir(text):
        output_file(os.path.join(text, DATA))
    elif not text or os.path.lexists(text.rstrip("/")):
        refuse(text, "a directory")
    else:
        output_file(text.rstrip("/"))
    return text


def data_file(text: str) -> str:
    return os.path.join(text, DATA) if os.path.isdir(text) else text


def check_files(parser: Parser, options: Options) -> None:
    if options.output and os.path.exists(data := os.path.join(options.output, DATA)):
        if not options.is_saved(data):
            parser.error(f"{options.output} has the results of another comparison: remove them, "
                         "or choose another directory")
    if options.plot and options.is_saved(options.plot):
        parser.error("--plot would overwrite the data of --from")


def check_machines(parser: Parser, options: Options) -> None:
    names = [machine.name for machine in options.machines]
    crash = "faultmodel=crash" in (x.lower().replace(" ", "") for x in options.set)
    if not (1 if options.clean else 3 if crash else 4) <= len(names) <= MACHINES_MAX:
        parser.error(f"a cluster needs 4 to {MACHINES_MAX} machines, or 3 with --set "
                     f"FaultModel=crash, and you have named {len(names)}")
    for name in names:
        if names.count(name) > 1:
            parser.error(f"the machine {name} is named twice")


def parse(version: str) -> Options:
    parser = Parser(prog="pbft-compare")
    add = parser.add_argument
    add("machines", nargs="*", type=target, metavar="MACHINE")
    add("--via", type=words, default="ssh -T -o BatchMode=yes")
    add("--client", type=machine_name)
    add("--plot", type=output_file)
    add("-o", "--output", type=output_directory)
    add("--from", dest="saved", type=data_file)
    add("--workloads", type=workloads, default=DEFAULT)
    add("--clients", default="1,8,64",
        type=lambda text: sorted(set(map(number(1, CLIENTS_MAX), text.split(",")))))
    add("--rounds", "--r", type=number(1, 1000), default=8)     # --r does not abbreviate --rate
    add("-s", "--seconds", type=duration, default=2)
    add("-n", "--ops", "--o", type=number(1, 10**9))            # nor --o --output
    add("--rate", type=rates, default=RATES)
    add("--spin", type=microseconds, default=0)
    add("--port", type=number(1, 65534), default=7100)
    add("--dir", type=directory)
    add("--journal-size", type=size, default="256M")
    add("--set", type=setting, action="append", default=[])
    add("-t", "--timeout", type=lambda text: math.ceil(duration(text)), default=60)
    add("--clean", action="store_true")
    add("-V", "--version", action="version", version=f"pbft-compare {version}")
    options = Options()
    parser.parse_intermixed_args(namespace=options)
    check_files(parser, options)
    if options.saved is None:
        check_machines(parser, options)
        options.client = options.client or options.machines[-1].name
        return options
    # An option for the measurement would be ignored, although it may look like a selection.
    defaults = vars(parser.parse_args([]))
    if any(value != defaults[name] for name, value in vars(options).items()
           if name not in ("saved", "output", "plot")):
        parser.error("--from measures nothing, so it goes only with --output and --plot")
    return options
