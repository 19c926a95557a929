# SPDX-License-Identifier: GPL-2.0
"""reflector.py URL TOKEN: follow a collection of Kubernetes as its controllers do.

It lists once, and then resumes its watch from the last version that it has seen, unless the server
answers that this is gone. The file "reflected" has the objects' names and versions, and each list
prints a line.
"""
import http.client
import json
import os
import ssl
import sys
import time
import urllib.request

url, token = sys.argv[1:]
opener = urllib.request.build_opener(
    urllib.request.ProxyHandler({}),
    urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile="tls.crt")))
opener.addheaders = [("Authorization", f"Bearer {token}")]


def publish(objects: dict[str, str]) -> None:
    with open("reflected.new", "w", encoding="ascii") as out:
        out.writelines(f"{name} {version}\n" for name, version in sorted(objects.items()))
    os.rename("reflected.new", "reflected")


def main() -> None:
    objects: dict[str, str] = {}
    version = None
    while True:
        try:
            if not version:
                listed = json.load(opener.open(url))
                objects = {item["metadata"]["name"]: item["metadata"]["resourceVersion"]
                           for item in listed["items"]}
                version = listed["metadata"]["resourceVersion"]
                print("listed at", version, flush=True)
                publish(objects)
            for event in map(json.loads, opener.open(f"{url}?watch=1&resourceVersion={version}")):
                if event["type"] == "ERROR":
                    version = None if event["object"]["code"] == 410 else version
                    break
                metadata = event["object"]["metadata"]
                version = objects[metadata["name"]] = metadata["resourceVersion"]
                if event["type"] == "DELETED":
                    del objects[metadata["name"]]
                publish(objects)
        except (OSError, http.client.HTTPException, json.JSONDecodeError):
            time.sleep(0.2)


main()
