/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The keys of the cluster file's [Cluster] section. The parser, the printer, JSON output, reloads,
 * membership changes, both ends of netlink and the health REPORT are all made from this table.
 *
 * The first word of a row says who keeps the value:
 *
 *   CORE    struct pbft_config
 *   HOST    the module's struct pbft_conf, and struct pbft_cluster in userspace
 *   DAEMON  only struct pbft_cluster; the row has no netlink attribute and no place in the REPORT
 *
 * The columns are the key, its kind (enum pbft_value_kind), the field, the flags (PBFT_SF_*), the
 * field's name in JSON or NULL, how a refused reload names it, its netlink attribute, and its index
 * in the REPORT.
 *
 * The printed file is replicated state, so rows never move. A new row needs PBFT_SF_IF_SET, and its
 * value 0 must select the behaviour of the releases that lack it. The REPORT has no room for it.
 *
 * Define the three macros, and include this file where the rows belong. It undefines them again.
 */
CORE("Id", ID, cluster, PBFT_SF_NO_STEP, "cluster",
	"the cluster id", PBFT_A_CLUSTER, PBFT_SET_NONE)
CORE("Epoch", NUMBER, epoch, PBFT_SF_NO_STEP, "epoch",
	"the epoch", PBFT_A_EPOCH, PBFT_SET_NONE)
CORE("Faults", NUMBER, f, 0, "faults",
	"the number of faults", PBFT_A_FAULTS, PBFT_SET_FAULTS)
HOST("Mac", MAC, mac, 0, "mac",
	"the MAC", PBFT_A_MAC, PBFT_SET_NONE)
HOST("Mtu", NUMBER, mtu, 0, "mtu",
	"the MTU", PBFT_A_MTU, PBFT_SET_MTU)
CORE("CheckpointInterval", NUMBER, k, 0, "checkpoint_interval",
	"the checkpoint interval", PBFT_A_CHECKPOINT_INTERVAL, PBFT_SET_CHECKPOINT_INTERVAL)
CORE("Window", NUMBER, l, 0, "window",
	"the window", PBFT_A_WINDOW, PBFT_SET_WINDOW)
CORE("Pipeline", NUMBER, pipeline, 0, "pipeline",
	"the pipeline", PBFT_A_PIPELINE, PBFT_SET_PIPELINE)
CORE("BatchMax", NUMBER, batch_max, 0, "batch_max",
	"the batch limit", PBFT_A_BATCH_MAX, PBFT_SET_BATCH_MAX)
CORE("BatchBytes", NUMBER, batch_bytes, 0, "batch_bytes",
	"the batch size", PBFT_A_BATCH_BYTES, PBFT_SET_BATCH_BYTES)
CORE("InlineMax", NUMBER, inline_max, 0, "inline_max",
	"the inline limit", PBFT_A_INLINE_MAX, PBFT_SET_INLINE_MAX)
CORE("Timeout", TIME, t_base, 0, "timeout",
	"the timeout", PBFT_A_TIMEOUT, PBFT_SET_TIMEOUT)
CORE("TimeoutMax", TIME, t_max, 0, "timeout_max",
	"the largest timeout", PBFT_A_TIMEOUT_MAX, PBFT_SET_TIMEOUT_MAX)
CORE("StatusInterval", TIME, t_status, 0, "status_interval",
	"the status interval", PBFT_A_STATUS_INTERVAL, PBFT_SET_STATUS_INTERVAL)
CORE("Heartbeat", TIME, t_heartbeat, 0, "heartbeat",
	"the heartbeat", PBFT_A_HEARTBEAT, PBFT_SET_HEARTBEAT)
CORE("ClockSkew", TIME, clock_skew, 0, "clock_skew",
	"the clock skew", PBFT_A_CLOCK_SKEW, PBFT_SET_CLOCK_SKEW)
HOST("Recovery", TIME, recovery, 0, "recovery_interval",
	"the recovery interval", PBFT_A_RECOVERY_INTERVAL, PBFT_SET_RECOVERY)
CORE("ReadOnly", SWITCH, read_only, 0, "read_only",
	"the read-only path", PBFT_A_READ_ONLY, PBFT_SET_READ_ONLY)
CORE("FaultModel", MODEL, crash_only, PBFT_SF_IF_SET, "fault_model",
	"the fault model", PBFT_A_CRASH_ONLY, PBFT_SET_NONE)
CORE("Turn", NUMBER, turn, PBFT_SF_IF_SET, "turn",
	"the turn", PBFT_A_TURN, PBFT_SET_NONE)
DAEMON("StateFormat", FORMAT, state_format, PBFT_SF_IF_SET | PBFT_SF_NO_STEP, NULL,
	"StateFormat")
DAEMON("OpenClients", SWITCH, open_clients, PBFT_SF_IF_SET, "open_clients",
	"OpenClients")
HOST("Encrypt", SWITCH, encrypt, PBFT_SF_IF_SET, "encrypt",
	"encryption", PBFT_A_ENCRYPT, PBFT_SET_NONE)
DAEMON("Voters", NUMBER, n_replicas, PBFT_SF_ADMIN | PBFT_SF_NO_STEP, NULL, NULL)
DAEMON("Approvals", NUMBER, approvals, PBFT_SF_ADMIN, NULL, NULL)
DAEMON("ReplaceAfter", TIME, replace_after, PBFT_SF_ADMIN, NULL, NULL)
DAEMON("Retain", RETENTION, retain, PBFT_SF_ADMIN | PBFT_SF_IF_SET, NULL, NULL)
DAEMON("Change", NUMBER, change, PBFT_SF_ADMIN | PBFT_SF_NO_STEP, NULL, NULL)
DAEMON("Serials", NUMBER, serials, PBFT_SF_ADMIN | PBFT_SF_NO_STEP, NULL, NULL)

#undef CORE
#undef HOST
#undef DAEMON
