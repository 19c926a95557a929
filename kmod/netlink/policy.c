// SPDX-License-Identifier: GPL-2.0
/* Made by scripts/netlink-policy.py from Documentation/netlink/specs/pbft.yaml. */
#include "core/base/setting_kinds.h"
#include "policy.h"

#define CORE(key, kind, field, flags, json, description, attr, report) \
	[attr] = { \
	.type = PBFT_VALUE_##kind == PBFT_VALUE_ID || PBFT_VALUE_##kind == PBFT_VALUE_TIME ? NLA_U64 : \
		PBFT_VALUE_##kind == PBFT_VALUE_MAC ? NLA_NUL_STRING : NLA_U32, \
	.len = PBFT_VALUE_##kind == PBFT_VALUE_MAC ? 63 : 0 },
#define HOST CORE
#define DAEMON(...)

const struct nla_policy pbft_node_policy[PBFT_NODE_A_KEY_ID + 1] = {
	[PBFT_NODE_A_ID] = { .type = NLA_U32 },
	[PBFT_NODE_A_PUBLIC_KEY] = NLA_POLICY_EXACT_LEN(32),
	[PBFT_NODE_A_ENDPOINT] = NLA_POLICY_MIN_LEN(16),
	[PBFT_NODE_A_KEY_TX] = NLA_POLICY_EXACT_LEN(32),
	[PBFT_NODE_A_KEY_RX] = NLA_POLICY_EXACT_LEN(32),
	[PBFT_NODE_A_KEY_ID] = { .type = NLA_U8 },
};

const struct nla_policy pbft_recovery_policy[PBFT_RECOVERY_A_REPAIRED + 1] = {
	[PBFT_RECOVERY_A_STATE] = NLA_POLICY_RANGE(NLA_U32, 1, 3),
	[PBFT_RECOVERY_A_SCHEDULED] = { .type = NLA_FLAG },
	[PBFT_RECOVERY_A_TOTAL] = { .type = NLA_U32 },
	[PBFT_RECOVERY_A_CHECKED] = { .type = NLA_U32 },
	[PBFT_RECOVERY_A_DAMAGED] = { .type = NLA_U32 },
	[PBFT_RECOVERY_A_REPAIRED] = { .type = NLA_U32 },
};

const struct nla_policy pbft_set_policy[PBFT_A_MAX + 1] = {
#include "core/base/settings.h"
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
	[PBFT_A_SELF] = { .type = NLA_U32 },
	[PBFT_A_PRIVATE_KEY] = NLA_POLICY_EXACT_LEN(32),
	[PBFT_A_REPLICA] = { .type = NLA_NESTED },
	[PBFT_A_CLIENT] = { .type = NLA_NESTED },
	[PBFT_A_SERVICE] = { .type = NLA_U32 },
	[PBFT_A_NULL_REPLY] = { .type = NLA_U32 },
	[PBFT_A_KEY_ID] = { .type = NLA_U8 },
	[PBFT_A_WEIGHTS] = NLA_POLICY_EXACT_LEN(256),
};

const struct nla_policy pbft_get_policy[PBFT_A_NAME + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
};

const struct nla_policy pbft_del_policy[PBFT_A_NAME + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
};

const struct nla_policy pbft_up_policy[PBFT_A_IFINDEX + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
	[PBFT_A_GENESIS] = { .type = NLA_FLAG },
	[PBFT_A_JOURNAL_FD] = { .type = NLA_U32 },
	[PBFT_A_JOURNAL_MODE] = NLA_POLICY_MAX(NLA_U32, 2),
	[PBFT_A_IFINDEX] = { .type = NLA_U32 },
};

const struct nla_policy pbft_down_policy[PBFT_A_NAME + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
};

const struct nla_policy pbft_set_key_policy[PBFT_A_KEY_ID + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
	[PBFT_A_KEY_ID] = { .type = NLA_U8 },
};

const struct nla_policy pbft_bind_policy[PBFT_A_AT_VOTE + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
	[PBFT_A_HEAD] = NLA_POLICY_EXACT_LEN(48),
	[PBFT_A_TENTATIVE] = { .type = NLA_FLAG },
	[PBFT_A_RING] = NLA_POLICY_EXACT_LEN(16),
	[PBFT_A_JOURNAL_VERSION] = { .type = NLA_U32 },
	[PBFT_A_ANSWER_RING] = { .type = NLA_FLAG },
	[PBFT_A_AT_VOTE] = { .type = NLA_FLAG },
};

const struct nla_policy pbft_executed_policy[PBFT_A_REST + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_RESULT] = NLA_POLICY_MIN_LEN(4),
	[PBFT_A_ROOM] = { .type = NLA_U64 },
	[PBFT_A_CHANGED] = { .type = NLA_BINARY, .len = 2048 },
	[PBFT_A_ENTRIES] = { .type = NLA_BINARY, .len = 49152 },
	[PBFT_A_REST] = { .type = NLA_U32 },
};

const struct nla_policy pbft_checkpointed_policy[PBFT_A_DIGEST + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_DIGEST] = NLA_POLICY_EXACT_LEN(32),
};

const struct nla_policy pbft_state_installed_policy[PBFT_A_DIGEST + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_DIGEST] = NLA_POLICY_EXACT_LEN(32),
};

const struct nla_policy pbft_peer_send_policy[PBFT_A_PEER_MTU + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_PEER_ID] = { .type = NLA_U32 },
	[PBFT_A_DATA] = { .type = NLA_BINARY, .len = 65000 },
	[PBFT_A_PEER_MTU] = { .type = NLA_U32 },
};

const struct nla_policy pbft_fetch_progress_policy[PBFT_A_FETCH_TOTAL + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_FETCH_DONE] = { .type = NLA_U64 },
	[PBFT_A_FETCH_TOTAL] = { .type = NLA_U64 },
};

const struct nla_policy pbft_recover_policy[PBFT_A_NAME + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
};

const struct nla_policy pbft_recovery_report_policy[PBFT_A_RECOVERY + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_RECOVERY] = NLA_POLICY_NESTED(pbft_recovery_policy),
};

const struct nla_policy pbft_read_done_policy[PBFT_A_ENTRIES + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_REQUEST] = NLA_POLICY_MIN_LEN(24),
	[PBFT_A_RESULT] = NLA_POLICY_MIN_LEN(4),
	[PBFT_A_SINCE] = { .type = NLA_U64 },
	[PBFT_A_TOPICS] = { .type = NLA_BINARY, .len = 8 },
	[PBFT_A_ENTRIES] = { .type = NLA_BINARY, .len = 49152 },
};

const struct nla_policy pbft_survey_policy[PBFT_A_PASSIVE + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
	[PBFT_A_PASSIVE] = { .type = NLA_FLAG },
};

const struct nla_policy pbft_usage_policy[PBFT_A_USAGE + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
	[PBFT_A_SEQ] = { .type = NLA_U64 },
	[PBFT_A_USAGE] = NLA_POLICY_EXACT_LEN(24),
};

const struct nla_policy pbft_step_down_policy[PBFT_A_LEAVING + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
	[PBFT_A_LEAVING] = { .type = NLA_FLAG },
};

const struct nla_policy pbft_force_checkpoint_policy[PBFT_A_NAME + 1] = {
	[PBFT_A_NAME] = { .type = NLA_NUL_STRING, .len = 31 },
};

const struct nla_policy pbft_answers_policy[PBFT_A_ID + 1] = {
	[PBFT_A_ID] = { .type = NLA_U32 },
};
