# SPDX-License-Identifier: GPL-2.0
"""The results as JSON, from which all else can be made again, and as CSV."""
import csv
import io
import json
import os
from typing import Any, Iterable, Union, get_args, get_origin, get_type_hints

from .difference import CONFIDENCE
from .messages import Failure, printable
from .options import DATA
from .results import KINDS, Results, Run
from .summary import summarize
from .workloads import workload

FORMAT = 1      # a field may be added, with a default, without raising this
# Any number but 0 is between these, so that no logarithm, ratio or interval leaves a float's range.
SMALLEST, LARGEST = 1e-3, 1e13
METHOD = ("geometric mean of the rounds, with Student's t interval on their logarithms; ratios are "
          "taken within each round")
Record = dict[str, Any]


def summary(results: Results) -> list[Record]:
    records = []
    for row in summarize(results):
        record: Record = {**row.load._asdict(), "figure": row.figure, "rounds": row.rounds}
        for name in *KINDS, "ratio":
            for end, value in zip(("", "_low", "_high"), getattr(row, name)):
                record[name + end] = value and float(f"{value:.6g}")
        records.append({**record, "better": row.better})
    return records


def as_json(results: Results) -> str:
    """Each record has a line of its own."""
    def text(value: Any) -> str:
        if isinstance(value, list) and value:
            return "[\n  " + ",\n  ".join(map(text, value)) + "\n ]"
        return json.dumps(value._asdict() if isinstance(value, tuple) else value)  # type: ignore

    parts = {"format": FORMAT, "complete": results.complete, "confidence": CONFIDENCE,
             "method": METHOD, **results._asdict(), "summary": summary(results)}
    return "{\n" + ",\n".join(f' "{name}": {text(x)}' for name, x in parts.items()) + "\n}\n"


def save(results: Results, directory: str) -> None:
    """Replace the file in one step, so that a crash leaves the former version."""
    path = os.path.join(directory, DATA)
    os.makedirs(directory, exist_ok=True)
    with open(f"{path}.new", "w", encoding="ascii") as file:
        file.write(as_json(results))
        file.flush()
        os.fsync(file.fileno())
    os.replace(f"{path}.new", path)


def as_csv(records: Iterable[Record]) -> str:
    output = io.StringIO()
    writer = csv.writer(output, lineterminator="\n")
    for i, record in enumerate(records):
        if not i:
            writer.writerow(record)
        writer.writerow(printable(x) if isinstance(x, str) else x for x in record.values())
    return output.getvalue()


def tables(results: Results) -> dict[str, str]:
    """Return the name and the text of each CSV file."""
    setting = results.setting._asdict()
    setting.update(setting.pop("cluster"), set=" ".join(results.setting.set),
                   complete=results.complete, confidence=CONFIDENCE, method=METHOD)
    return {
        "summary.csv": as_csv(summary(results)),
        "rounds.csv": as_csv({name: x for name, x in run._asdict().items()
                              if name != "histogram_us"} for run in results.runs),
        "histograms.csv": as_csv({"round": run.round, "kind": run.kind, **run.load._asdict(),
                                  "latency_us": bound, "count": count}
                                 for run in results.runs for bound, count in run.histogram_us),
        "probes.csv": as_csv(x._asdict() for x in results.probes),
        "machines.csv": as_csv(x._asdict() for x in results.machines),
        "setting.csv": as_csv({"name": name, "value": value} for name, value in
                              [*setting.items(), *(("note", x) for x in results.notes)])}


def typed(value: Any, kind: Any, where: str) -> Any:
    """Return a value of JSON as the type @kind of results.py, or raise ValueError."""
    origin, inner = get_origin(kind), get_args(kind)
    if origin is Union:
        return None if value is None else typed(value, inner[0], where)
    if origin is list and isinstance(value, list):
        return [typed(x, inner[0], f"{where}[{i}]") for i, x in enumerate(value)]
    if origin is tuple and isinstance(value, list) and len(value) == len(inner):
        return tuple(typed(x, each, where) for x, each in zip(value, inner))
    if origin is dict and isinstance(value, dict):
        return {name: typed(x, inner[1], f"{where}.{name}") for name, x in value.items()}
    if hasattr(kind, "_fields") and isinstance(value, dict):
        value = {**kind._field_defaults, **value}
        return kind(*(typed(value.get(name), each, f"{where}.{name}")
                      for name, each in get_type_hints(kind).items()))
    if type(value) is kind or (type(value), kind) == (int, float):
        if isinstance(value, str) or not value or SMALLEST <= value <= LARGEST:
            return value
    raise ValueError(f"{where} is missing, or has a wrong type or value")


def check(run: Run, where: str) -> None:
    workload(run.workload)
    if run.kind not in KINDS:
        raise ValueError(f"{where}.kind is neither kernel nor userspace")
    if not (run.histogram_us and all(map(all, run.histogram_us)) and run.p50_us and run.p99_us):
        raise ValueError(f"{where} lacks its latencies")
    if run.rate and run.processor_us is None:
        raise ValueError(f"{where} lacks its processor time")


def load(path: str) -> Results:
    try:
        with open(path, encoding="utf-8") as file:
            found = json.load(file)
        if not isinstance(found, dict) or "format" not in found:
            raise ValueError("it names no format")
        if found["format"] != FORMAT:
            raise ValueError(f"it has format {found['format']!r:.20}, and this release reads "
                             f"{FORMAT}")
        results: Results = typed(found, Results, "")
        for i, run in enumerate(results.runs):
            check(run, f".runs[{i}]")
        if not results.paired():
            raise ValueError("no load has a run of both kinds in one round")
    except OSError as e:
        raise Failure(f"cannot read {path}: {e.strerror}") from e
    except (ValueError, RecursionError) as e:
        raise Failure(f"cannot use {path} as the data of a comparison: {e}") from e
    return results
