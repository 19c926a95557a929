# SPDX-License-Identifier: GPL-2.0
"""Derives the features of a cluster and its schedule of faults from a seed."""
import itertools
import random
from collections.abc import Iterable
from dataclasses import dataclass

SERVICES = ("kv", "redis", "program", "mvcc")
MODELS = ("byzantine", "crash")
# The probability that a seed enables each optional feature. Add new features of kpbft here.
OPTIONS = {
    "weights": 0.3, "turn": 0.3, "read-only": 0.4, "tentative": 0.4, "open-clients": 0.5,
    "administrators": 0.6, "replace-after": 0.4, "full-store": 0.4, "old-release": 0.3,
    "shared-key": 0.4, "packing": 0.4, "encrypt": 0.5,
}
# An episode injects one or two FAULTS, and may perform one of the ACTIONS while they last. The
# numbers are relative frequencies.
FAULTS = {
    "all-clocks": 3, "kill": 4, "pause": 2, "partition": 2, "loss": 2, "clock": 2, "disk-full": 2,
    "disk-error": 2, "allocation": 2, "blackout": 2, "wrong-results": 3, "slow-disk": 2,
    "slow-proposer": 2, "faulty-client": 3,
}
ACTIONS = {"local-options": 3, "membership": 3, "wipe": 2, "hand-over": 2, "snapshot": 2,
           "rolling-restart": 2, "cut-off": 2, "invite": 1}
# With this feature, a replica that violates the protocol replaces one machine until the first
# episode begins.
EVIL = "evil-replica"
# With this feature, the cluster is the one that users get: it comes from pbftctl init and join,
# with their defaults, and invite replaces its machines. All even seeds have it.
INIT = "init"
DEFAULTS = {"mvcc", "byzantine", "read-only", "encrypt", "administrators", "shared-key"}
# The probabilities of the features that only such a cluster has. "roles" includes long keys.
INIT_OPTIONS = {"roles": 0.7, "upgrade": 0.4, "large-deletion": 0.4, "lifecycle": 0.4}
# With "lifecycle", a sequence of these events follows the episodes. Each may occur several times.
EVENTS = ("restore", "import", "replacement", "new-epoch", "cold-copy", "upgrade")
# In a last episode of this action, a replica catches up while a peer lies about the changes.
LYING_PEER = "lying-peer"
# In a last episode of this action, a client uses a record that is damaged on one replica.
DAMAGE = "damage"
# In an episode of this action, clients read megabytes over a distance, beside a lying replica if
# the fault model has one. It is costly, so it replaces another episode.
TRANSFER, DISTANCE = "transfer", "distance"
FEATURES = tuple(dict.fromkeys((INIT, *SERVICES, *MODELS, *OPTIONS, *INIT_OPTIONS, *EVENTS, *FAULTS,
                                *ACTIONS, EVIL, LYING_PEER, DAMAGE, TRANSFER, DISTANCE)))

REQUIRES = {"replace-after": "administrators", "membership": "administrators", "cut-off": INIT,
            "invite": INIT, "all-clocks": INIT,
            TRANSFER: "mvcc", DISTANCE: "mvcc", DAMAGE: INIT,
            **dict.fromkeys((*INIT_OPTIONS, *EVENTS), INIT)}
CONFLICTS = (
    SERVICES, MODELS,
    ("crash", "wrong-results"), ("crash", EVIL), ("crash", LYING_PEER),
    # evil-replica has no daemon that could follow an epoch or relay for open clients.
    (EVIL, "administrators"), (EVIL, "open-clients"),
    # The previous release enables its cluster version only if every voter has a daemon.
    (EVIL, "old-release"),
    ("full-store", TRANSFER), ("full-store", DISTANCE),
    *((INIT, name) for name in ("weights", "turn", "open-clients", "replace-after", "full-store",
                                "tentative", "old-release")),
)
EPISODES = 3


@dataclass(frozen=True)
class Episode:
    """The faults and the action of one episode. Its seed decides details such as the victim."""
    faults: tuple[str, ...]
    action: str
    seed: int

    def __str__(self) -> str:
        return "+".join(filter(None, (*self.faults, self.action)))


@dataclass(frozen=True)
class Plan:
    seed: int
    features: frozenset[str]
    weights: tuple[int, ...]
    episodes: tuple[Episode, ...]
    events: tuple[str, ...] = ()

    def __contains__(self, feature: str) -> bool:
        return feature in self.features

    def __str__(self) -> str:
        return "; ".join(filter(None, (" ".join(name for name in FEATURES if name in self),
                                       ", ".join(map(str, self.episodes)), ", ".join(self.events))))

    def random(self, purpose: str) -> random.Random:
        """Return a seeded random number generator. Each purpose gets an independent sequence."""
        return random.Random(f"{self.seed} {purpose}")


def compatible(features: Iterable[str]) -> bool:
    chosen = set(features)
    chosen |= {REQUIRES[name] for name in chosen if name in REQUIRES}
    if INIT in chosen:
        chosen |= DEFAULTS
    for group in CONFLICTS:
        allowed = 1 if group in (SERVICES, MODELS) else len(group) - 1
        if len(chosen.intersection(group)) > allowed:
            return False
    return True


def uncovered_pairs(runs: Iterable[Iterable[str]], skipped: Iterable[str] = ()
                    ) -> tuple[list[tuple[str, str]], int]:
    """Return the compatible pairs of features that no run had, and the number of all pairs."""
    names = sorted(set(FEATURES).difference(skipped))
    pairs = set(filter(compatible, itertools.combinations(names, 2)))
    covered = {pair for run in runs for pair in itertools.combinations(sorted(run), 2)}
    return sorted(pairs - covered), len(pairs)


def _features(rng: random.Random, init: bool) -> set[str]:
    features = {INIT, *DEFAULTS} if init else {rng.choice(SERVICES), rng.choices(MODELS, (7, 3))[0]}
    optional = [*OPTIONS.items(), (EVIL, 0.35)]
    for name, probability in rng.sample(optional, len(optional)):
        if rng.random() < probability and compatible([*features, name]):
            features |= {name, REQUIRES.get(name, name)}
    return features


def _choose(rng: random.Random, table: dict[str, int], features: set[str]) -> str:
    names = [name for name in table if compatible([*features, name])
             and (name not in REQUIRES or REQUIRES[name] in features)]
    return rng.choices(names, [table[name] for name in names])[0]


def _episode(rng: random.Random, features: set[str]) -> Episode:
    faults = {_choose(rng, FAULTS, features) for _ in range(rng.choice((1, 1, 2)))}
    action = _choose(rng, ACTIONS, features) if rng.random() < 0.7 else ""
    if "blackout" in faults:
        action = ""
    if action == "wipe":
        # A wiped replica counts as faulty until it has recovered, so no other may fail.
        faults &= {"loss"}
    return Episode(tuple(name for name in FAULTS if name in faults), action, rng.getrandbits(32))


def _add_transfer(rng: random.Random, features: set[str], episodes: list[Episode]) -> None:
    """It comes last, so that the other episodes need not copy its data to new machines."""
    if rng.random() < 0.4:
        episodes.remove(next((e for e in episodes if e.action != "invite"), episodes[0]))
        faults = ("wrong-results", DISTANCE) if "byzantine" in features else (DISTANCE,)
        episodes.append(Episode(faults, TRANSFER, rng.getrandbits(32)))


def _events(rng: random.Random) -> tuple[str, ...]:
    return tuple(rng.choices(EVENTS, k=rng.randint(2, 6)))


def make(seed: int) -> Plan:
    rng = random.Random(seed)
    features = _features(rng, init=seed % 2 == 0)
    # In each of these lists of weights, no replica weighs more than Faults, so any one may fail.
    layouts: list[tuple[int, ...]]
    if "crash" in features:
        equal: list[tuple[int, ...]] = [(1,) * 3] * 4 + [(1,) * 5]
        layouts = [(2, 2, 1), (2, 1, 1, 1)] if "weights" in features else equal
    else:
        layouts = [(3, 3, 2, 2), (2, 2, 1, 1, 1)] if "weights" in features else [(1,) * 4]
    layout = rng.choice(layouts)
    weights = tuple(rng.sample(layout, len(layout)))
    episodes = [_episode(rng, features) for _ in range(EPISODES)]
    if INIT in features:
        # Replace a machine in any case, under faults that the cluster tolerates.
        faults = rng.choice(((), (), ("kill",), ("pause",)))
        episodes.insert(rng.randint(0, EPISODES), Episode(faults, "invite", rng.getrandbits(32)))
        features |= {name for name, share in INIT_OPTIONS.items() if rng.random() < share}
    if "mvcc" in features and compatible([*features, TRANSFER]):
        _add_transfer(random.Random(f"{seed} {TRANSFER}"), features, episodes)
    if "byzantine" in features and rng.random() < 0.6:
        episodes.append(Episode((), LYING_PEER, rng.getrandbits(32)))
    if INIT in features and rng.random() < 0.5:
        episodes.append(Episode((), DAMAGE, rng.getrandbits(32)))
    events = _events(random.Random(f"{seed} procedures")) if "lifecycle" in features else ()
    return Plan(seed, frozenset(features), weights, tuple(episodes), events)
