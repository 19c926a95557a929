// SPDX-License-Identifier: GPL-2.0
/* Tables of refusals for all commands but SET, both of administrators and of daemons. */
#include <errno.h>

#include "nl-refusals.h"

#define C(_what, _cmd, _err, _text, ...) \
	{ .what = _what, .cmd = PBFT_CMD_##_cmd, .err = _err, .text = _text, \
	  .edits = { __VA_ARGS__ } }

static const struct pbft_nl_head head, lived = { .seq = 7 }, odd = { .chain = { 2 } };
static const u8 digest[PBFT_DIGEST_LEN], data[100], bad_status[4] = { 9 };
static const u8 huge_result[4 + PBFT_OP_MAX + 1];

/* The nested content of PBFT_A_RECOVERY is a list of u32 attributes. */
#define NUMBER(_type, _v)	{ { 8, _type }, _v }
#define NESTED_RECOVERY		(PBFT_A_RECOVERY | NLA_F_NESTED)

struct number {
	struct nlattr attr;
	u32 v;
};

static const struct number done[] = { NUMBER(PBFT_RECOVERY_A_STATE, PBFT_RECOVERY_DONE) };
static const struct number stateless[] = { NUMBER(PBFT_RECOVERY_A_TOTAL, 1) };
static const struct number too_many[] = {
	NUMBER(PBFT_RECOVERY_A_STATE, PBFT_RECOVERY_DONE), NUMBER(PBFT_RECOVERY_A_TOTAL, 4),
	NUMBER(PBFT_RECOVERY_A_CHECKED, 3), NUMBER(PBFT_RECOVERY_A_DAMAGED, 2),
	NUMBER(PBFT_RECOVERY_A_REPAIRED, 3),
};

#define NOBODY(_cmd, ...) \
	C(#_cmd " of a missing instance", _cmd, -ENOENT, \
	  "no instance has the name 'nobody'", \
	  STR(TOP, PBFT_A_NAME, "nobody"), ##__VA_ARGS__), \
	C(#_cmd " without a name", _cmd, -EINVAL, \
	  "PBFT_A_NAME is missing: the name of the instance", \
	  NO(TOP, PBFT_A_NAME), ##__VA_ARGS__)

const struct refusal commands[] = {
	NOBODY(GET),
	NOBODY(DEL),
	NOBODY(UP),
	NOBODY(DOWN),
	NOBODY(SET_KEY, U8(TOP, PBFT_A_KEY_ID, 1)),
	NOBODY(BIND, RAW(TOP, PBFT_A_HEAD, head)),
	NOBODY(RECOVER),
	NOBODY(FORCE_CHECKPOINT),
	NOBODY(STEP_DOWN),
	C("SET_KEY without a generation", SET_KEY, -EINVAL,
	  "PBFT_A_KEY_ID is missing"),
	C("an attribute that is not for the command", DEL, -EINVAL,
	  "the key generation: Unknown attribute type",
	  U8(TOP, PBFT_A_KEY_ID, 1)),
	C("BIND without a position", BIND, -EINVAL,
	  "PBFT_A_HEAD is missing: the application's log position"),
	C("BIND with a position of the wrong size", BIND, -ERANGE,
	  "the application's log position: binary attribute size out of range",
	  RAW(TOP, PBFT_A_HEAD, digest)),
	{ 0 }
};

const struct refusal commands_down[] = {
	C("DOWN while down", DOWN, -EALREADY, "the instance is down already"),
	C("BIND while down", BIND, -ENETDOWN,
	  "the instance is down: bring it up first", RAW(TOP, PBFT_A_HEAD, head)),
	C("SURVEY while down", SURVEY, -ENETDOWN, "the instance is down: bring it up first"),
	C("STEP_DOWN while down", STEP_DOWN, -ENETDOWN, "the instance is down: bring it up first"),
	C("FORCE_CHECKPOINT while down", FORCE_CHECKPOINT, -ENETDOWN,
	  "the instance is down: bring it up first"),
	C("RECOVER while down", RECOVER, -ENETDOWN,
	  "the instance is down: bring it up first"),
	{ 0 }
};

const struct refusal commands_up[] = {
	C("UP while up", UP, -EALREADY, "the instance is up already"),
	C("BIND of an application with state to a new cluster", BIND, -ESTALE,
	  "the instance came up as a new cluster, but this application already has state: bring it down, remove its journal, and bring it up without --genesis",
	  RAW(TOP, PBFT_A_HEAD, lived)),
	C("RECOVER without a daemon", RECOVER, -ENOTCONN,
	  "no daemon is bound to this instance, so the state cannot be checked"),
	C("BIND with a non-zero hash chain at sequence number 0", BIND, -EBADMSG,
	  "the application's state belongs to another cluster: its hash chain differs from that of the replicated log",
	  RAW(TOP, PBFT_A_HEAD, odd)),
	{ 0 }
};

#define ANSWER(_cmd, ...) \
	C(#_cmd " without an id", _cmd, -EINVAL, \
	  "PBFT_A_ID is missing: the instance, from BIND's reply", \
	  NO(TOP, PBFT_A_ID)), \
	C(#_cmd " without a sequence number", _cmd, -EINVAL, \
	  "PBFT_A_SEQ is missing"), \
	C(#_cmd " to no instance", _cmd, -ENOENT, "no instance has this id", \
	  U32(TOP, PBFT_A_ID, 0x7ffffff0), U64(TOP, PBFT_A_SEQ, 1), ##__VA_ARGS__), \
	C(#_cmd " by a socket that is not bound", _cmd, -ENOTCONN, \
	  "this socket is not bound to the instance", U64(TOP, PBFT_A_SEQ, 1), \
	  ##__VA_ARGS__)

static const struct pbft_nl_usage a_usage;
static const u8 odd_topics[3];
static const struct pbft_nl_request a_read = { .client = 100, .session = 1, .t = 1 };

const struct refusal unprivileged_commands[] = {
	C("a second BIND", BIND, -EBUSY,
	  "another daemon is bound to this instance", RAW(TOP, PBFT_A_HEAD, head)),
	ANSWER(EXECUTED),
	ANSWER(CHECKPOINTED, RAW(TOP, PBFT_A_DIGEST, digest)),
	ANSWER(STATE_INSTALLED, RAW(TOP, PBFT_A_DIGEST, digest)),
	ANSWER(FETCH_PROGRESS, U64(TOP, PBFT_A_FETCH_DONE, 1),
	       U64(TOP, PBFT_A_FETCH_TOTAL, 2)),
	ANSWER(USAGE, RAW(TOP, PBFT_A_USAGE, a_usage)),
	C("empty USAGE", USAGE, -EINVAL, "PBFT_A_USAGE is missing", U64(TOP, PBFT_A_SEQ, 1)),
	C("RECOVER during a recovery", RECOVER, -EALREADY, "a proactive recovery is already running"),
	ANSWER(RECOVERY, RAW(TOP, NESTED_RECOVERY, done)),
	C("RECOVERY without its attribute", RECOVERY, -EINVAL, "PBFT_A_RECOVERY is missing",
	  U64(TOP, PBFT_A_SEQ, 1)),
	C("RECOVERY without a state", RECOVERY, -EINVAL,
	  "PBFT_RECOVERY_A_STATE is missing", U64(TOP, PBFT_A_SEQ, 1),
	  RAW(TOP, NESTED_RECOVERY, stateless)),
	C("RECOVERY of more than was damaged", RECOVERY, -EINVAL,
	  "invalid page counts: 3 repaired, 2 damaged, 3 checked, 4 in all",
	  U64(TOP, PBFT_A_SEQ, 1), RAW(TOP, NESTED_RECOVERY, too_many)),
	ANSWER(READ_DONE, RAW(TOP, PBFT_A_REQUEST, a_read), U64(TOP, PBFT_A_SINCE, 1)),
	C("READ_DONE without its request", READ_DONE, -EINVAL,
	  "PBFT_A_REQUEST and PBFT_A_SINCE are both needed", U64(TOP, PBFT_A_SEQ, 1),
	  U64(TOP, PBFT_A_SINCE, 1)),
	C("READ_DONE with half a topic", READ_DONE, -EINVAL,
	  "the list of cache invalidation tags has an odd length: each tag has two bytes",
	  U64(TOP, PBFT_A_SEQ, 1), RAW(TOP, PBFT_A_TOPICS, odd_topics)),
	C("EXECUTED with half a topic", EXECUTED, -EINVAL,
	  "the list of cache invalidation tags has an odd length: each tag has two bytes",
	  U64(TOP, PBFT_A_SEQ, 1), RAW(TOP, PBFT_A_CHANGED, odd_topics)),
	C("FETCH_PROGRESS without a total", FETCH_PROGRESS, -EINVAL,
	  "PBFT_A_FETCH_DONE and PBFT_A_FETCH_TOTAL are both needed",
	  U64(TOP, PBFT_A_SEQ, 1), U64(TOP, PBFT_A_FETCH_DONE, 1)),
	C("FETCH_PROGRESS beyond the total", FETCH_PROGRESS, -EINVAL,
	  "invalid fetch progress: 3 bytes of 2", U64(TOP, PBFT_A_SEQ, 1),
	  U64(TOP, PBFT_A_FETCH_DONE, 3), U64(TOP, PBFT_A_FETCH_TOTAL, 2)),
	C("EXECUTED with an invalid result status", EXECUTED, -EINVAL,
	  "9 is not a valid result status", U64(TOP, PBFT_A_SEQ, 1),
	  RAW(TOP, PBFT_A_RESULT, bad_status)),
	C("EXECUTED with a huge result", EXECUTED, -EMSGSIZE,
	  "a result of 61441 bytes exceeds the maximum of 61440", U64(TOP, PBFT_A_SEQ, 1),
	  RAW(TOP, PBFT_A_RESULT, huge_result)),
	C("EXECUTED with a rest before any result", EXECUTED, -EINVAL,
	  "PBFT_A_REST must follow a result", U64(TOP, PBFT_A_SEQ, 1), U32(TOP, PBFT_A_REST, 1)),
	C("CHECKPOINTED without a digest", CHECKPOINTED, -EINVAL,
	  "PBFT_A_DIGEST is missing", U64(TOP, PBFT_A_SEQ, 1)),
	C("PEER_SEND without data", PEER_SEND, -EINVAL,
	  "PBFT_A_ID, PBFT_A_PEER_ID and PBFT_A_DATA are all needed",
	  U32(TOP, PBFT_A_PEER_ID, 1)),
	C("PEER_SEND to no instance", PEER_SEND, -ENOENT, "no instance has this id",
	  U32(TOP, PBFT_A_ID, 0x7ffffff0), U32(TOP, PBFT_A_PEER_ID, 1),
	  RAW(TOP, PBFT_A_DATA, data)),
	C("PEER_SEND by a socket that is not bound", PEER_SEND, -ENOTCONN,
	  "this socket is not bound to the instance",
	  U32(TOP, PBFT_A_PEER_ID, 1), RAW(TOP, PBFT_A_DATA, data)),
	{ 0 }
};

static const u8 datagram[1400];

const struct refusal daemon_commands[] = {
	C("PEER_SEND of more than a datagram", PEER_SEND, -EMSGSIZE,
	  "a datagram of 1400 bytes exceeds the maximum of 1336",
	  U32(TOP, PBFT_A_PEER_ID, 1), RAW(TOP, PBFT_A_DATA, datagram)),
	C("PEER_SEND of too many datagrams", PEER_SEND, -E2BIG,
	  "1400 bytes do not fit into the maximum of 16 datagrams of 0 bytes", U32(TOP, PBFT_A_PEER_MTU, 0),
	  U32(TOP, PBFT_A_PEER_ID, 1), RAW(TOP, PBFT_A_DATA, datagram)),
	C("PEER_SEND to ourselves", PEER_SEND, -EDESTADDRREQ,
	  "0 is not another replica of the cluster",
	  U32(TOP, PBFT_A_PEER_ID, 0), RAW(TOP, PBFT_A_DATA, data)),
	C("PEER_SEND to a client", PEER_SEND, -EDESTADDRREQ,
	  "100 is not another replica of the cluster",
	  U32(TOP, PBFT_A_PEER_ID, 100), RAW(TOP, PBFT_A_DATA, data)),
	/* This entry stops the instance, which the following entries rely on. */
	C("EXECUTED of a batch that was never sent", EXECUTED, -EINVAL,
	  "unexpected answer from the daemon: the instance stops",
	  U64(TOP, PBFT_A_SEQ, 1000)),
	C("anything to an instance that has stopped", CHECKPOINTED, -ESHUTDOWN,
	  "the instance has stopped", U64(TOP, PBFT_A_SEQ, 1),
	  RAW(TOP, PBFT_A_DIGEST, digest)),
	C("RECOVER of a stopped instance", RECOVER, -ESHUTDOWN,
	  "the instance has stopped"),
	{ 0 }
};
