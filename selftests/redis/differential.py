# SPDX-License-Identifier: GPL-2.0
"""differential.py CASE SERVER GATEWAY...: compare pbft-redis with redis-server, by their sockets.

SEED=N repeats the commands of a run, and ROUNDS=N sets its length.
"""
import os
import random
import sys
import time
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from wire import Redis

CLIENTS = 4
KEYS = "abz"    # on both sides of the keys of Redis.fill()
# A word in capitals stands for one of its choices, and what is in brackets occurs up to 3 times.
CHOICES: dict[str, Any] = {
    "K": KEYS, "F": "fgh", "V": ["1", "2", "x", ""], "N": [-2, -1, 0, 1, 2, 3, "x"],
    "T": [100000, 200000, 0, "x"], "AT": [4000000000, 4100000000], "END": ["left", "right"],
    "SET": ["nx", "xx", "get", "keepttl", "ex 100000", "ex 0", "exat 4000000000"],
    "GETEX": ["persist", "ex 100000", "ex x", "exat 4000000000"], "IF": ["nx", "xx", "gt", "lt"],
    "POS": ["rank 1", "rank -1", "rank 0", "count 0", "count 2", "count -1", "maxlen 2"],
    "SCAN": ["match *", "match [af]", "count 1000"], "WHERE": ["before", "after"],
}
FORMS = """get K; set K V [SET]; setnx K V; setex K T V; getset K V; getdel K; getex K [GETEX]
mget K [K]; mset K V [K V]; msetnx K V [K V]; append K V; strlen K; getrange K N N; setrange K N V
incr K; decrby K N; incrbyfloat K N; del K [K]; unlink K [K]; exists K [K]; touch K [K]; type K
rename K K; renamenx K K; expire K 0; expireat K 1; persist K; persist K; persist K
hset K F V [F V]; hset K F V [F V]; hmset K F V [F V]; hsetnx K F V; hget K F; hmget K F [F]
hgetall K; hkeys K; hvals K; hlen K; hexists K F; hstrlen K F; hdel K F [F]; hincrby K F N
lpush K V [V]; rpush K V [V]; lpushx K V [V]; lpop K; rpop K N; llen K; lindex K N; lrange K N N
lset K N V; ltrim K N N; lrem K N V; linsert K WHERE V V; lpos K V [POS]; lmove K K END END
rpoplpush K K; expireat K AT [IF]"""
QUEUED = [form.strip() for form in FORMS.replace("\n", ";").split(";")]
ALONE = ["keys ?", "keys ?", "hscan K 0 [SCAN]"]
ALL_KEYS = ["dbsize", "flushall", "scan 0 [SCAN] count 1000"]

Commands = list[list[Any]]
Call = namedtuple("Call", "client commands replies began ended")


def command(forms: list[str]) -> list[str]:
    form = random.choice(forms)
    if "[" in form:
        head, rest = form.split("[")
        body, tail = rest.split("]")
        form = head + f"{body} " * random.randrange(4) + tail
    words = [str(random.choice(CHOICES.get(word, [word]))) for word in form.split()]
    return [part for word in words for part in word.split(" ")]


def step(forms: list[str]) -> Commands:
    """Return the commands of one call that Redis executes at once."""
    kind = random.random()
    if kind < 0.1:
        return [command(["watch K [K]"])]
    if kind < 0.25:
        return [["multi"], *(command(QUEUED) for _ in range(random.randrange(3))), ["exec"]]
    return [command(forms)]


def canonical(words: list[Any], reply: Any) -> Any:
    """Sort what Redis returns in no particular order."""
    if not isinstance(reply, list):
        return reply
    if words[0] in ("keys", "hkeys", "hvals"):
        return sorted(reply)
    if words[0] == "hgetall":
        return sorted(zip(reply[::2], reply[1::2]))
    if words[0] in ("scan", "hscan"):
        return [reply[0], canonical(["keys" if words[0] == "scan" else "hgetall"], reply[1])]
    return reply


def execute(connection: Any, commands: Commands) -> list[Any]:
    replies = connection.pipeline(commands)
    if commands[-1] == ["exec"] and isinstance(replies[-1], list):
        replies[-1] = list(map(canonical, commands[1:-1], replies[-1]))
    return list(map(canonical, commands, replies))


def contents() -> Commands:
    forms: tuple[list[Any], ...] = (["get"], ["hgetall"], ["lrange", 0, -1])
    return [[form[0], key, *form[1:]] for key in KEYS for form in forms]


def sequential(servers: list[Any], gateways: list[Any], rounds: int) -> None:
    """Clients take turns, so each reply must be the one of Redis."""
    history = []
    for _ in range(rounds * 30):
        client, commands = random.randrange(CLIENTS), step(QUEUED + ALONE + ALL_KEYS)
        history.append((client, commands))
        ours, theirs = (execute(side[client], commands) for side in (gateways, servers))
        assert ours == theirs, f"after {history[-12:]}: {ours}, but Redis gives {theirs}"
    print(f"# {len(history)} calls have the replies of Redis")


def reset(connections: list[Any]) -> None:
    for connection in connections:
        connection("unwatch")
    connections[0]("del", *KEYS)


def is_linearizable(servers: list[Any], done: list[Call], left: list[Call]) -> bool:
    """Can Redis, which has executed @done, give the replies of @left in a possible order?"""
    for call in left:
        if any(other.ended < call.began for other in left):
            continue
        if execute(servers[call.client], call.commands) == call.replies and is_linearizable(
                servers, done + [call], [other for other in left if other is not call]):
            return True
        reset(servers)
        for earlier in done:
            execute(servers[earlier.client], earlier.commands)
    return not left


def concurrent(servers: list[Any], gateways: list[Any], rounds: int) -> None:
    def run(client: int, steps: list[Commands]) -> list[Call]:
        calls = []
        for commands in steps:
            began = time.monotonic_ns()
            replies = execute(gateways[client], commands)
            calls.append(Call(client, commands, replies, began, time.monotonic_ns()))
        return calls

    reset(servers)
    assert not is_linearizable(servers, [], [Call(0, [["set", "a", 1]], ["+OK"], 0, 1),
                                             Call(1, [["get", "a"]], [None], 2, 3)])
    count = overlaps = 0
    forms = QUEUED + ALONE + ALL_KEYS * 2
    with ThreadPoolExecutor(CLIENTS) as pool:
        for number in range(rounds):
            if number == rounds // 2:
                gateways[0].fill(20000)
                forms = QUEUED + ["keys ?", "rename K K", "mset a V z V", "del a z"] * 15
            reset(gateways)
            calls = run(0, [step(forms) for _ in range(4)])
            plans = [[step(forms) for _ in range(3)] for _ in range(CLIENTS)]
            calls += sum(pool.map(run, range(CLIENTS), plans), [])
            calls += run(0, [contents()])
            reset(servers)
            assert is_linearizable(servers, [], calls), "\n".join(map(str, calls))
            count += len(calls)
            overlaps += sum(a.began < b.began < a.ended for a in calls for b in calls)
    assert overlaps
    print(f"# {count} calls are linearizable, and {overlaps} pairs of them overlap")


def main() -> None:
    seed = int(os.environ.get("SEED", time.time()))
    print(f"# SEED={seed}", flush=True)
    random.seed(seed)
    case, server, *paths = sys.argv[1:]
    servers = [Redis(server) for _ in range(CLIENTS)]
    gateways = [Redis(paths[i % len(paths)]) for i in range(CLIENTS)]
    for side in servers, gateways:
        side[0]("flushall")
    {"sequential": sequential, "concurrent": concurrent}[case](
        servers, gateways, int(os.environ.get("ROUNDS", 100)))


main()
