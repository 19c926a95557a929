# SPDX-License-Identifier: GPL-2.0
"""kubelet.py SERVER TOKEN: stand in for the one node of a Kubernetes cluster.

This pulls the images of the pods in the namespace kpbft, and runs them with bubblewrap, each in a
network namespace on the bridge "pods" and with an address that no pod had before. It reports
their readiness, and publishes the services' names through dnsmasq. It prints a line for an
image's user, and for each pod that starts, first becomes ready, or exits. Unlike a kubelet, it
kills nothing for being slow, unless a pod is deleted with --now.

The current directory gets images/TAG, logs/POD, pids/POD, pods/UID with the Secrets of each pod,
and claims/UID for each persistent volume.
"""
import base64
import functools
import http.client
import itertools
import json
import os
import re
import signal
import ssl
import stat
import subprocess
import sys
import tarfile
import threading
import time
import traceback
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, Iterator

SERVER, TOKEN = sys.argv[1:]
API = "/api/v1/namespaces/kpbft"
DOMAIN = "kpbft.svc.cluster.local"
ROUTER = "10.244.0.1"
TTL = 30  # the seconds for which CoreDNS keeps an answer, also a negative one
TLS = ssl.create_default_context(cafile="tls.crt")


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def say(event: str, name: str) -> None:
    os.write(1, f"{event} {name}\n".encode())


def api(path: str, method: str = "GET", body: Any = None) -> Any:
    """Return the response, or None if the object is missing or has been replaced."""
    kind = "merge-patch+json" if method == "PATCH" else "json"
    request = urllib.request.Request(
        SERVER + path, body and json.dumps(body).encode(), method=method,
        headers={"Authorization": f"Bearer {TOKEN}", "Content-Type": f"application/{kind}"})
    while True:
        try:
            with urllib.request.urlopen(request, context=TLS) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code in (404, 409):
                return None
            if error.code < 429:
                raise
            time.sleep(1)


@functools.cache
def pull(name: str) -> tuple[Path, Any]:
    """Return the root file system and the configuration of an image."""
    home = Path("images", name.rpartition(":")[2]).resolve()
    root = home / "root"
    run("skopeo", "copy", "--quiet", f"docker://{name}", f"dir:{home}")

    def blob(descriptor: Any) -> Path:
        return Path(home, descriptor["digest"].partition(":")[2])

    manifest = json.loads((home / "manifest.json").read_bytes())
    for layer in manifest["layers"]:
        with tarfile.open(blob(layer)) as files:
            files.extractall(root, numeric_owner=True)
    for directory in "proc", "dev":
        (root / directory).mkdir()
    (root / "etc/resolv.conf").touch()
    config = json.loads(blob(manifest["config"]).read_bytes())["config"]
    say("user", config["User"])
    return root, config


def apply_fs_group(volume: Path, group: int, access: int) -> None:
    for path in [volume, *volume.rglob("*")]:
        os.chown(path, -1, group)
        path.chmod(path.stat().st_mode | access | (stat.S_ISGID | 0o110 if path.is_dir() else 0))


class Pod(threading.Thread):
    """A pod with one container, from its creation to its deletion."""

    def __init__(self, pod: Any, number: int) -> None:
        super().__init__()
        self.name, self.uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        self.spec, self.link, self.address = pod["spec"], f"pod{number}", f"10.244.0.{number}"
        self.container, = self.spec["containers"]
        self.root, image = pull(self.container["image"])
        self.security = self.spec["securityContext"]
        self.home = Path("pods", self.uid).resolve()
        self.environment: dict[str, str] = dict(entry.split("=", 1) for entry in image["Env"])
        for entry in self.container.get("env", []):
            if "value" in entry:
                self.environment[entry["name"]] = entry["value"]
                continue
            section, field = entry["valueFrom"]["fieldRef"]["fieldPath"].split(".")
            self.environment[entry["name"]] = pod[section][field]
        self.deleted = threading.Event()
        self.stop_signal = signal.SIGTERM
        self.ready: bool | None = None
        self.was_ready = False

    def expand(self, text: str) -> str:
        return re.sub(r"\$\((\w+)\)", lambda match: self.environment[match[1]], text)

    def wait_for(self, path: str) -> Any:
        while not (found := api(API + path)):
            time.sleep(0.5)
        return found

    def set_status(self, condition: str, holds: bool, **fields: object) -> None:
        now = time.strftime("%FT%TZ", time.gmtime())
        api(f"{API}/pods/{self.name}/status", "PATCH", {"status": {**fields, "conditions": [
            {"type": condition, "status": str(holds), "lastTransitionTime": now}]}})

    def has_claims(self) -> bool:
        claims = (api(f"{API}/persistentvolumeclaims/{claim['claimName']}") for volume
                  in self.spec["volumes"] if (claim := volume.get("persistentVolumeClaim")))
        return all(claim and "deletionTimestamp" not in claim["metadata"] for claim in claims)

    def schedule(self) -> None:
        """Like the scheduler, hold the pod back until a deleted claim has been created again."""
        while not self.has_claims():
            self.set_status("PodScheduled", False)
            time.sleep(1)
        api(f"{API}/pods/{self.name}/binding", "POST",
            {"metadata": {"name": self.name}, "target": {"name": "node"}})

    def volume(self, volume: Any) -> Path:
        path, access = Path(self.home, volume["name"]), 0o660
        if claim := volume.get("persistentVolumeClaim"):
            claim = self.wait_for("/persistentvolumeclaims/" + claim["claimName"])
            path = Path("claims", claim["metadata"]["uid"]).resolve()
        path.mkdir(exist_ok=True)
        if secret := volume.get("secret"):
            access = 0o440
            run("mount", "-t", "tmpfs", "none", path)
            for key, value in self.wait_for("/secrets/" + secret["secretName"])["data"].items():
                (path / key).write_bytes(base64.b64decode(value))
                (path / key).chmod(secret["defaultMode"])
        apply_fs_group(path, self.security["fsGroup"], access)
        return path

    def mounts(self) -> list[str]:
        """Prepare the volumes and their mount points, and return the options for bubblewrap."""
        volumes = {volume["name"]: self.volume(volume) for volume in self.spec["volumes"]}
        read_only = self.container["securityContext"]["readOnlyRootFilesystem"]
        options = ["--ro-bind" if read_only else "--bind", self.root, "/", "--proc", "/proc",
                   "--dev", "/dev", "--ro-bind", "/etc/resolv.conf", "/etc/resolv.conf"]
        for mount in self.container["volumeMounts"]:
            source = volumes[mount["name"]] / self.expand(mount.get("subPathExpr", ""))
            target = self.root / mount["mountPath"].lstrip("/")
            (target if source.is_dir() else target.parent).mkdir(parents=True, exist_ok=True)
            target.touch()
            options += ["--ro-bind" if mount.get("readOnly") else "--bind", source,
                        mount["mountPath"]]
        return list(map(str, options))

    def connect(self) -> None:
        run("ip", "netns", "add", self.link)
        run("ip", "link", "add", self.link, "up", "master", "pods", "type", "veth",
            "peer", "eth0", "netns", self.link)
        run("ip", "-n", self.link, "address", "add", self.address + "/24", "dev", "eth0")
        for device in "lo", "eth0":
            run("ip", "-n", self.link, "link", "set", device, "up")
        run("ip", "-n", self.link, "route", "add", "default", "via", ROUTER)
        run("bridge", "link", "set", "dev", self.link, "hairpin", "on")

    def probe(self, kind: str) -> bool:
        if kind not in self.container:
            return True
        get = self.container[kind]["httpGet"]
        port, = (port["containerPort"] for port in self.container["ports"]
                 if get["port"] in (port["name"], port["containerPort"]))
        try:
            with urllib.request.urlopen(f"http://{self.address}:{port}{get['path']}", timeout=60):
                return True
        except (OSError, http.client.HTTPException):
            return False

    def report(self, ready: bool) -> None:
        if ready and not self.was_ready:
            self.was_ready = True
            say("ready", self.name)
        if ready != self.ready:
            self.ready = ready
            self.set_status("Ready", ready, phase="Running", podIP=self.address,
                            podIPs=[{"ip": self.address}])

    def run_container(self, mounts: list[str]) -> None:
        """Run the command as process 1, until it exits or the pod is deleted."""
        words = map(self.expand, self.container["command"] + self.container.get("args", []))
        variables = (f"{name}={value}" for name, value in self.environment.items())
        reader, writer = os.pipe()
        with open(f"logs/{self.name}", "ab") as log:
            process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.link}", "setpriv",
                 f"--reuid={self.security['runAsUser']}", f"--regid={self.security['runAsGroup']}",
                 f"--groups={self.security['fsGroup']}", "env", "-i", *variables, "bwrap",
                 "--unshare-pid", "--unshare-ipc", "--as-pid-1", "--chdir", "/",
                 "--info-fd", str(writer), *mounts, *words],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[writer])
        os.close(writer)
        with open(reader, "rb") as info:
            pid = json.load(info)["child-pid"]
        Path("pids", self.name).write_text(str(pid), "ascii")
        while not self.deleted.wait(0.5) and process.poll() is None:
            self.report(all(map(self.probe, ("startupProbe", "livenessProbe", "readinessProbe"))))
        self.report(False)
        # Process 1 ignores the signal until it has a handler.
        while process.poll() is None:
            try:
                os.kill(pid, self.stop_signal)
                process.wait(10)
            except (ProcessLookupError, subprocess.TimeoutExpired):
                pass
        say(f"exit-{process.returncode}", self.name)

    def run(self) -> None:
        self.schedule()
        self.home.mkdir()
        self.connect()
        mounts = self.mounts()
        say("start", self.name)
        while not self.deleted.is_set():
            self.run_container(mounts)
            self.deleted.wait(2)
        run("ip", "link", "delete", self.link)
        api(f"{API}/pods/{self.name}", "DELETE",
            {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})


def hosts() -> Iterator[str]:
    """Return the lines of a hosts file, for the services and for the pods of headless ones."""
    for service in api(API + "/services")["items"]:
        if (address := service["spec"]["clusterIP"]) != "None":
            yield f"{address} {service['metadata']['name']}.{DOMAIN}\n"
    for part in api("/apis/discovery.k8s.io/v1/namespaces/kpbft/endpointslices"
                    "?labelSelector=service.kubernetes.io/headless")["items"]:
        service = part["metadata"]["labels"]["kubernetes.io/service-name"]
        for endpoint in part["endpoints"] or []:
            if endpoint["conditions"]["ready"] and "hostname" in endpoint:
                yield f"{endpoint['addresses'][0]} {endpoint['hostname']}.{service}.{DOMAIN}\n"


def name_server(address: str, *options: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(
        ["dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file", "--no-resolv",
         "--no-hosts", "--bind-interfaces", f"--listen-address={address}", "--log-facility=-",
         *options])


def die(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main() -> None:
    threading.excepthook = die
    for directory in "images", "logs", "pids", "pods", "claims":
        os.mkdir(directory)
    names = Path("hosts").resolve()
    names.touch()
    # A reload empties the cache of dnsmasq, so the pods ask a second one.
    dnsmasq = name_server("127.0.0.1", "--port=5353", "--local=/#/", f"--addn-hosts={names}",
                          f"--local-ttl={TTL}")
    name_server(ROUTER, "--server=127.0.0.1#5353", f"--neg-ttl={TTL}")
    api("/api/v1/nodes", "POST", {"metadata": {"name": "node"}, "status": {
        "addresses": [{"type": "InternalIP", "address": ROUTER}]}})
    pods: dict[str, Pod] = {}
    numbers = itertools.count(2)
    while True:
        for pod in api(API + "/pods")["items"]:
            uid = pod["metadata"]["uid"]
            if uid not in pods:
                pods[uid] = Pod(pod, next(numbers))
                pods[uid].start()
            if "deletionTimestamp" in pod["metadata"]:
                if pod["metadata"]["deletionGracePeriodSeconds"] == 1:
                    pods[uid].stop_signal = signal.SIGKILL
                pods[uid].deleted.set()
        if (text := "".join(hosts())) != names.read_text("ascii"):
            names.write_text(text, "ascii")
            dnsmasq.send_signal(signal.SIGHUP)
        time.sleep(0.5)


main()
