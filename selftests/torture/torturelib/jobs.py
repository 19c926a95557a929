# SPDX-License-Identifier: GPL-2.0
"""Short-lived processes that use one key, each in a container of its own with its own clock."""
import itertools
import os
import subprocess
import threading
import time
from pathlib import Path

import pbft

from . import injector, naming
from .checkers import check_executed_once
from .clients import TIMEOUT, RegisteredClient, Unknown, private_conf
from .cluster import ADMIN_CLIENT, JOB_CLIENT
from .common import HELPERS, PROGRAMS, Failure
from .plan import Plan
from .workloads import Workload

PREFIX = "job-"


class Jobs(Workload):
    """Each job is a run of pbft-kv that puts a new key, so a key's version counts executions."""

    def __init__(self, plan: Plan) -> None:
        super().__init__("jobs", RegisteredClient(JOB_CLIENT, ADMIN_CLIENT, logged=False), plan)
        self.interval *= 2
        self.running = threading.Lock()         # held while a job runs, or while none may
        self._faults = injector.create(Path("job.inject"))
        self._conf = private_conf("jobs")
        self._numbers = itertools.count()
        self._acknowledged: set[bytes] = set()

    def launch(self, timeout: int,
               faults: injector.Injector) -> tuple[str, "subprocess.Popen[str]"]:
        """Start a job. Return the key that it puts, and its process."""
        key = f"{PREFIX}{next(self._numbers)}"
        Path(f"{key}.null").touch()
        faults.clock_offset = self.rng.choice((0, 0, 0, -2, 2, 3600))
        environment = {"LD_PRELOAD": f"{HELPERS}/torture-inject.so {HELPERS}/fake-hosts.so",
                       "TORTURE_CONTROL": faults.path, "FAKE_MACHINE": f"{key}.null"}
        return key, subprocess.Popen(
            [PROGRAMS / "pbft-kv", "-c", self._conf, "-k", f"keys/client-{JOB_CLIENT}.key",
             "-t", str(timeout), "put", key, "done"], stderr=subprocess.PIPE, text=True,
            errors="replace", env={**os.environ, **environment})

    def step(self) -> None:
        with self.running:
            key, process = self.launch(TIMEOUT, self._faults)
            error = process.communicate()[1].strip()
        if error:
            with open("jobs.log", "a", encoding="utf-8") as log:
                print(error, file=log)
        if "no answer in time" in error:
            raise Unknown(error)
        if process.returncode:
            raise Failure(f"{key} has failed although no other job runs: {error}")
        self._acknowledged.add(key.encode())

    def verify(self) -> None:
        # Open a new client, because an idle one knows no machine once all have been replaced.
        reader = naming.Client(self._conf, f"keys/client-{JOB_CLIENT}.key", timeout=TIMEOUT)
        while True:
            try:
                # The workload "records" writes each of its keys once, too.
                records = [record for prefix in (PREFIX, "record-") for record in
                           reader.range(prefix, prefix=True, keys_only=True)]
                break
            except pbft.Timeout:
                time.sleep(self.interval)
        check_executed_once({r.key: r.version for r in records}, self._acknowledged)
