# SPDX-License-Identifier: GPL-2.0
"""Runs one seed in namespaces or a VM of its own, so that seeds run side by side and nothing
outlives them. The seed reports in one line of JSON, which includes its files if it failed."""
import base64
import gzip
import io
import json
import os
import resource
import subprocess
import sys
import tarfile
import tempfile
import traceback
from pathlib import Path
from typing import NamedTuple, Optional

import pbft.client

from . import plan
from .common import BUILD, LIBRARY, TOP, VERSIONS, Failure, python_files
from .run import Run

UNSHARE = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child",
           "--mount-proc"]
SCRIPT = "selftests/torture/torture.py"
PYTHON = "/usr/bin/python3"     # another one in PATH would not find Debian's gRPC


class Result(NamedTuple):
    failure: str
    features: list[str]
    cpu_seconds: float
    archive: bytes


def namespaces_available() -> bool:
    return not subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode


def _archive() -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        tar.add(".", filter=lambda file: None if file.name.endswith("journal") else file)
    return gzip.compress(data.getvalue(), 1)


def serve(seed: int, directory: Path, old: Optional[Path], kernel: bool, patience: float) -> None:
    """Run a seed inside its sandbox, on a tmpfs so that a busy disk cannot slow its flushes."""
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=80%", "torture", directory], check=True)
    os.chdir(directory)
    failure, features = "", set()
    try:
        features = Run(plan.make(seed), old, kernel, patience).execute()
    except Failure as error:
        failure = str(error)
    except Exception:
        failure = "the test itself failed: " + traceback.format_exc()
    usages = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    print(json.dumps([failure, sorted(features), sum(u.ru_utime + u.ru_stime for u in usages),
                      base64.b64encode(_archive() if failure else b"").decode()]), flush=True)
    # Skip Python's shutdown, which ends daemon threads by pthread_exit(). That aborts in a VM
    # without libgcc_s.
    os._exit(0)


def _result_of(argv: list[str]) -> Result:
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          errors="replace", check=False)
    problem = f"the sandbox exited with status {done.returncode}: {done.stderr[-4000:]}"
    try:
        failure, features, cpu_seconds, archive = json.loads(done.stdout)
    except ValueError:
        return Result(problem, [], 0, b"")
    return Result(problem if done.returncode else failure, features, cpu_seconds,
                  base64.b64decode(archive))


def in_namespaces(seed: int, options: list[str]) -> Result:
    with tempfile.TemporaryDirectory(prefix="pbft-torture.") as directory:
        return _result_of([*UNSHARE, PYTHON, "-B", str(TOP / SCRIPT), f"--start={seed}",
                           f"--inside={directory}", *options])


def in_vm(seed: int, options: list[str]) -> Result:
    package = Path(pbft.client.__file__).parent
    files = [f"{LIBRARY}:/usr/lib/{LIBRARY.name}", f"{VERSIONS}:/{VERSIONS.relative_to(TOP)}",
             "/bin/cp:/usr/bin/cp",     # that of busybox cannot make a sparse copy
             *python_files()]
    return _result_of([
        "env", f"VM_BUILD={BUILD}", str(TOP / "scripts/vm/vm"), "run", "--mem=2560",
        "--timeout=3600", *(f"--file={file}" for file in files),
        f"--dir={package}:/{package.relative_to(TOP)}", "--",
        "sh", "-ec", 'load-pbft; mkdir /tmp/seed; B=/usr exec "$@"', "sh",
        os.path.realpath(sys.executable), "-BS", "-Xutf8", f"/{SCRIPT}", f"--start={seed}",
        "--inside=/tmp/seed", "--kernel", *options])
