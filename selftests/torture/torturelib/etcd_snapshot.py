# SPDX-License-Identifier: GPL-2.0
"""Makes a snapshot of a real etcd, for a cluster to import."""
import shutil
import subprocess

from .clients import TIMEOUT
from .etcd_gateway import EtcdClient, pb, stubs

ENDPOINT, PEER_URL = "127.0.0.1:2479", "http://127.0.0.1:2480"
DIRECTORY = "etcd.data"


def save(contents: dict[bytes, bytes], path: str) -> int:
    """Put the contents into a new etcd, save its snapshot, and return its revision."""
    with open("real-etcd.log", "ab") as log:
        etcd = subprocess.Popen(
            ["etcd", f"--data-dir={DIRECTORY}", f"--listen-client-urls=http://{ENDPOINT}",
             f"--advertise-client-urls=http://{ENDPOINT}", f"--listen-peer-urls={PEER_URL}"],
            stdout=log, stderr=log)
    client, revision = EtcdClient(ENDPOINT), 0
    try:
        for key, value in contents.items():
            revision = client.call("Put", pb.PutRequest(key=key, value=value)).header.revision
        parts = stubs.MaintenanceStub(client.channel).Snapshot(pb.SnapshotRequest(), TIMEOUT)
        with open(path, "wb") as file:
            file.writelines(part.blob for part in parts)
    finally:
        client.channel.close()
        etcd.kill()
        etcd.wait()
        shutil.rmtree(DIRECTORY, ignore_errors=True)
    return revision
