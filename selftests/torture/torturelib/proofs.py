# SPDX-License-Identifier: GPL-2.0
"""The workload that takes receipts and signed backups throughout, and verifies all at the end."""
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

from .clients import Refused, RegisteredClient, Unknown, private_conf
from .cluster import ADMIN_CLIENT
from .common import PROGRAMS, Failure
from .plan import Plan
from .workloads import Workload, new_token

KEY = f"keys/client-{ADMIN_CLIENT}.key"
BACKUP_SHARE = 0.2
TIMED_OUT = 3


class Proofs(Workload):
    def __init__(self, plan: Plan) -> None:
        super().__init__("proofs", RegisteredClient(ADMIN_CLIENT, ADMIN_CLIENT, logged=False), plan)
        self.suspended = True       # a step takes long, so the monitor waits only for the last
        self.interval *= 20
        self._has_receipts = "mvcc" in plan
        self._dir = Path(tempfile.mkdtemp(prefix="proofs-", dir="."))
        self._conf = private_conf("proofs")
        self._first = shutil.copy(self._conf, self._dir / "first.conf")
        self._receipts: dict[Path, str] = {}
        self._backups: list[Path] = []

    def _ask(self, program: str, *arguments: str) -> bytes:
        done = subprocess.run([PROGRAMS / program, *arguments, "-c", self._conf, "-k", KEY],
                              capture_output=True, check=False)
        error = done.stderr.decode(errors="replace")
        if done.returncode and ("store is full" in error or "have filled" in error):
            raise Refused(error)
        if done.returncode == TIMED_OUT:
            raise Unknown(error)
        if done.returncode:
            raise Failure(f"{program} {arguments[0]}: {error}")
        return done.stdout

    def _write(self) -> tuple[str, str]:
        """Each key is new, so a put that has timed out cannot change it later."""
        token = new_token()
        self.client.put(f"proved-{token}", token.encode())
        return f"proved-{token}", token

    def _take_receipt(self) -> None:
        key, value = self._write()
        (self._dir / key).write_bytes(self._ask("pbft-kv", "receipt", key))
        self._receipts[self._dir / key] = value

    def _take_backup(self, key: str) -> None:
        path = self._dir / f"backup-{len(self._backups)}"
        self._ask("pbftctl", "snapshot", "save", str(path))
        if key.encode() not in path.read_bytes():
            raise Failure(f"{path} lacks {key}, which was acknowledged before")
        self._backups.append(path)

    def step(self) -> None:
        if self.rng.random() < BACKUP_SHARE:
            self._take_backup(self._write()[0])
        elif self._has_receipts:
            self._take_receipt()

    def _verified(self, path: Path) -> dict[str, object]:
        done = subprocess.run([PROGRAMS / "pbftctl", "verify", path, "-c", self._first, "--json"],
                              capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failure(f"{path} does not verify: {done.stderr}")
        self.answered += 1
        return dict(json.loads(done.stdout))

    def verify(self) -> None:
        """The faults have ended, so a backup must succeed now, and so must a receipt if it fits."""
        self._take_backup("")
        if self._has_receipts and not self.may_be_full:
            self._take_receipt()
        for path, value in self._receipts.items():
            if self._verified(path)["value"] != value:
                raise Failure(f"{path} proves another value than {value}")
        for path in self._backups:
            self._verified(path)
            path.unlink()
        with open("events.log", "a", encoding="utf-8") as file:
            print(f"verified {len(self._receipts)} receipts and {len(self._backups)} backups",
                  file=file)
