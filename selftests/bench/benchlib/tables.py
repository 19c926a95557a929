# SPDX-License-Identifier: GPL-2.0
"""From repetitions to the figures: ratios first, absolute times beside them."""
from .common import Failed, histogram_quantile, pooled, ratio

HOPS = 5            # request, PRE-PREPARE, PREPARE, COMMIT, reply
# On the way of one operation, whatever is done beside it. Replicas: request checked,
# PRE-PREPARE made, it and the request in it checked, PREPARE made and checked, COMMIT
# made and checked, reply made. Client: an authenticator of n, the last reply checked.
REPLICA_MACS = 9
NOISY = 0.15        # of the median


def floors(guest):
    """Limits of one operation at 0/0, n = guest.n, in each round; ns."""
    hops, macs, user = (guest.number(x) for x in ("bounce", "mac", "usermac"))
    return [HOPS * h + REPLICA_MACS * m + (guest.n + 1) * u
            for h, m, u in zip(hops, macs, user)]


def one_cpu_floors(guest, cost):
    """The same where one CPU does all hops and MACs of all replicas."""
    n, hops, macs, user = guest.n, *(guest.number(x) for x in ("bounce", "mac", "usermac"))
    of_clients = 2 * n
    of_replicas = cost["macs_made"] + cost["macs_checked"] - of_clients
    return [cost["messages"] * h + of_replicas * m + of_clients * u
            for h, m, u in zip(hops, macs, user)]


def without_macs(guest, cost):
    """Kernel over userspace with the replicas' and clients' MACs taken away."""
    of_clients = 2 * guest.n
    of_replicas = cost["macs_made"] + cost["macs_checked"] - of_clients
    above, below = [], []
    for k, u, m, um in zip(guest.p50("k0", "0/0"), guest.p50("u0", "0/0"),
                           guest.number("mac"), guest.number("usermac")):
        above.append(k - of_replicas * m - of_clients * um)
        below.append(u - (of_replicas + of_clients) * um)
    if min(above + below) <= 0:
        raise Failed("the MACs measured alone cost more than all of an operation")
    return ratio(above, below)


def p999(guest, above, below):
    """Of all repetitions together; the spread is of repetitions, one by one."""
    both = [guest.results(x, "0/0") for x in (above, below)]
    a, b = (histogram_quantile(pooled(r["histogram_ns"] for r in x), 0.999) for x in both)
    out = ratio(*([r["latency_ns"]["p99.9"] for r in x] for x in both))
    out["median"] = round(a / b, 4)
    return out


def peaks(guest, app, workload="0/0"):
    """The highest throughput of each round, by whatever number of clients."""
    counts = sorted({l.clients for l in guest.loads if (l.name, l.workload) == (app, workload)})
    return [max(values) for values in
            zip(*(guest.throughput(app, workload, c) for c in counts))]


# ---- the summary ----------------------------------------------------------------------------

def summary(cost, native, by_insn, by_clock, tail, many, many_by_clock):
    """The plain numbers, each with its spread; which of them are noisy."""
    of = {
        "latency_over_floor": ratio(by_insn.p50("k0", "0/0"), floors(by_insn)),
        "latency_over_one_cpu_floor": ratio(by_insn.p50("k0", "0/0"),
                                            one_cpu_floors(by_insn, cost[0])),
        "latency_kernel_over_user_icount": ratio(by_insn.p50("k0", "0/0"),
                                                 by_insn.p50("u0", "0/0")),
        "latency_kernel_over_user_icount_without_macs": without_macs(by_insn, cost[0]),
        "latency_kernel_over_user_p50": ratio(by_clock.p50("k0", "0/0"),
                                              by_clock.p50("u0", "0/0")),
        "latency_kernel_over_user_p999": p999(tail, "k0", "u0"),
        "computation_kernel_over_user_p999": p999(tail, "spin-k0", "spin-u0"),
        "latency_over_norep": ratio(by_insn.p50("k0", "0/0"), by_insn.p50("nk0", "0/0")),
        "throughput_kernel_over_user": ratio(peaks(many, "k0"), peaks(many, "u0")),
        "throughput_daemon_over_null": ratio(peaks(many, "d0"), peaks(many, "k0")),
        "throughput_lmdb_over_daemon": ratio(peaks(many, "l0"), peaks(many, "d0")),
        "throughput_kernel_over_user_wall": ratio(peaks(many_by_clock, "k0"),
                                                  peaks(many_by_clock, "u0")),
        "throughput_daemon_over_null_wall": ratio(peaks(many_by_clock, "d0"),
                                                  peaks(many_by_clock, "k0")),
    }
    of.update(native)
    out = {}
    for key, value in of.items():
        out[key] = value["median"]
        out[f"{key}_spread"] = value["spread"]
    out["noisy"] = sorted(k for k, v in of.items() if v["spread"] > NOISY * v["median"])
    return out


def host_load():
    with open("/proc/loadavg", encoding="utf-8") as f:
        return f.read().split()[0]
