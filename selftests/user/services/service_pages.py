# SPDX-License-Identifier: GPL-2.0
# mypy: ignore-errors
"""usage: service_pages.py SEED [COMMAND...]

Compares a service of service-pages.sh with a model. The service runs on the cluster, or as COMMAND,
for which this program plays pbftd. An operation consists of these steps:

    pSIZEKEY    put a value of SIZE bytes
    dKEY        delete
    nIPREFIX    report the next record of iteration I, which begins again after its end
    r           refuse the operation
"""
import os
import random
import re
import subprocess
import sys
from struct import pack, unpack_from

import pbft

PREFIXES = "a", "a", "b", "", "a1", "b2", "c"


def following(state, prefix, after):
    return sorted(key for key in state if key.startswith(prefix) and key > after)


def predict(state, steps):
    """Return the result, and the state after the operation."""
    if b"r" in steps:
        return None, state
    state, at, out = dict(state), {}, b""
    for step in steps:
        if put := re.fullmatch(rb"p(\d+)(.*)", step):
            state[put[2]] = int(put[1])
        elif step[:1] == b"d":
            state.pop(step[1:], None)
        else:
            key = at[step] = (following(state, step[2:], at.get(step, b"")) or [b""])[0]
            out += b"%s=%d " % (key, state.get(key, 0))
    return out, state


def random_steps(rng):
    loops = rng.sample(range(len(PREFIXES)), rng.choice((1, 1, 2, 3, 7)))
    writes, large, steps = rng.choice((0, 0.05, 0.4)), 4, []
    for _ in range(rng.randrange(1, 200)):
        key, loop = rng.choice("ab") + str(rng.randrange(40)), rng.choice(loops)
        if rng.random() >= writes:
            steps.append(f"n{loop}{PREFIXES[loop]}")
        elif rng.random() < 0.3:
            steps.append(f"d{key}")
        elif large and key.endswith(("10", "11")):
            large -= 1
            steps.append(f"p{rng.choice((30000, 60416))}{key}")
        else:
            steps.append(f"p{rng.randrange(100)}{key}" if key[1:] not in ("10", "11") else "n6c")
    return steps + ["r"] * (rng.random() < 0.1)


def compare(call, operations, state):
    for steps in operations:
        operation = " ".join(steps).encode()
        wanted, state = predict(state, operation.split())
        got = call(operation)
        assert got == wanted, (operation, got, wanted)
    return state


def string(data):
    return pack("<I", len(data)) + data


class Daemon:
    def __init__(self, command, pages):
        self.pages, self.state, self.questions, self.sent = pages, {}, 0, 0
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        env=os.environ | ({"PBFT_PAGES": "1"} if pages else {}))
        self.tell(b"H" + pack("<I", 1))
        self.take()

    def tell(self, frame):
        self.process.stdin.write(string(frame))
        self.process.stdin.flush()

    def take(self):
        return self.process.stdout.read(*unpack_from("<I", self.process.stdout.read(4)))

    def answer(self, state, count, fields):
        end = 4 + unpack_from("<I", fields)[0]
        keys = following(state, fields[4:end], fields[end:])[:count or 1]
        self.questions += 1
        self.sent += len(keys)
        field = string if count else bytes
        self.tell(b"V" + bytes([len(keys) == (count or 1)]) +
                  b"".join(string(key) + field(bytes(state[key])) for key in keys))

    def call(self, operation):
        state, self.questions, self.sent = dict(self.state), 0, 0
        self.tell(b"B" + pack("<QQI", 1, 1, 100) + string(operation))
        while (frame := self.take())[:1] != b"=":
            if frame[:1] == b"p":
                end = 5 + unpack_from("<I", frame, 1)[0]
                state[frame[5:end]] = len(frame) - end
            elif frame[:1] == b"d":
                state.pop(frame[1:], None)
            elif frame[:1] == b"n":
                self.answer(state, 0, frame[1:])
            else:
                assert frame[:1] == b"l" and self.pages, frame
                self.answer(state, unpack_from("<I", frame, 1)[0], frame[5:])
        if frame[1]:
            return None
        self.state = state
        return frame[2:]


def count_questions(daemon):
    keys = [f"c{i:03}" for i in range(500)]
    for steps, questions, sent in (
            ([f"p1{key}" for key in keys], 0, 0),
            (["n0c"], 1, 1),
            (["n0c"] * 10, 4, 15),
            (["n0c"] * 501, 9, 500),
            (["n0c", "n1c0"] * 100, 14, 227),
            ([step for key in keys for step in ("n0c", f"p2{key}", "p1d")], 9, 500),
            ([step for key in keys for step in ("n0c", f"d{key}")], 9, 500)):
        compare(daemon.call, [steps], daemon.state)
        assert (daemon.questions, daemon.sent) == (questions, sent), (steps[:3], vars(daemon))


def main(seed, *command):
    rng = random.Random(seed)
    operations = [random_steps(rng) for _ in range(200)]
    for pages in (True, False) if command else ():
        daemon = Daemon(command, pages)
        if pages:
            count_questions(daemon)
        compare(daemon.call, operations, daemon.state)
        daemon.process.communicate()
    if command:
        return
    with pbft.Client(timeout=120) as client:
        def call(operation):
            try:
                return client.call(operation)
            except pbft.Refused:
                return None

        compare(call, operations, {})


main(*sys.argv[1:])
