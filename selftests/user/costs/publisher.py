#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0
"""The service of service_rows.py: `NAME COUNT [PADDING]` publishes COUNT entries of 200 bytes."""
from pbft import service


def publish(state: service.State, operation: bytes, about: service.About) -> str:
    name, count = operation.decode().split()[:2]
    for i in range(int(count)):
        state.put(f"log/{name}{i:04}", f"{i:04}" * 50)
    return "published"


service.run("publisher", publish, publishes="log/")
