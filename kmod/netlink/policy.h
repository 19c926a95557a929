/* SPDX-License-Identifier: GPL-2.0 */
/* Made by scripts/netlink-policy.py from Documentation/netlink/specs/pbft.yaml. */
#ifndef PBFT_POLICY_H
#define PBFT_POLICY_H

#include <net/netlink.h>
#include <linux/pbft.h>

extern const struct nla_policy pbft_node_policy[PBFT_NODE_A_KEY_ID + 1];
extern const struct nla_policy pbft_recovery_policy[PBFT_RECOVERY_A_REPAIRED + 1];
extern const struct nla_policy pbft_set_policy[PBFT_A_MAX + 1];
extern const struct nla_policy pbft_get_policy[PBFT_A_NAME + 1];
extern const struct nla_policy pbft_del_policy[PBFT_A_NAME + 1];
extern const struct nla_policy pbft_up_policy[PBFT_A_IFINDEX + 1];
extern const struct nla_policy pbft_down_policy[PBFT_A_NAME + 1];
extern const struct nla_policy pbft_set_key_policy[PBFT_A_KEY_ID + 1];
extern const struct nla_policy pbft_bind_policy[PBFT_A_AT_VOTE + 1];
extern const struct nla_policy pbft_executed_policy[PBFT_A_REST + 1];
extern const struct nla_policy pbft_checkpointed_policy[PBFT_A_DIGEST + 1];
extern const struct nla_policy pbft_state_installed_policy[PBFT_A_DIGEST + 1];
extern const struct nla_policy pbft_peer_send_policy[PBFT_A_PEER_MTU + 1];
extern const struct nla_policy pbft_fetch_progress_policy[PBFT_A_FETCH_TOTAL + 1];
extern const struct nla_policy pbft_recover_policy[PBFT_A_NAME + 1];
extern const struct nla_policy pbft_recovery_report_policy[PBFT_A_RECOVERY + 1];
extern const struct nla_policy pbft_read_done_policy[PBFT_A_ENTRIES + 1];
extern const struct nla_policy pbft_survey_policy[PBFT_A_PASSIVE + 1];
extern const struct nla_policy pbft_usage_policy[PBFT_A_USAGE + 1];
extern const struct nla_policy pbft_step_down_policy[PBFT_A_LEAVING + 1];
extern const struct nla_policy pbft_force_checkpoint_policy[PBFT_A_NAME + 1];
extern const struct nla_policy pbft_answers_policy[PBFT_A_ID + 1];

#endif /* PBFT_POLICY_H */
