/* SPDX-License-Identifier: GPL-2.0 */
/* Composes and checks the file of a new cluster, for init and genconf. */
#ifndef PBFT_TOOLS_PBFTCTL_CONFIG_NEW_CLUSTER_H
#define PBFT_TOOLS_PBFTCTL_CONFIG_NEW_CLUSTER_H

#include "fit.h"

/* Print the lines of @set for [Cluster], and the settings that a new cluster has otherwise. */
void print_new_settings(FILE *f, const struct values *set);
/* Like pbft_cluster_text(), but keep "Encrypt = no", without which a new cluster does not begin. */
char *new_cluster_text(const struct pbft_cluster *c);
/* Parse the option --weights, which has a number for each of @count replicas. */
int parse_weights(const struct command *cmd, const char *list, u64 *weight, u32 count);

/*
 * Parse @text, which has a line for each option in @set, and @replicas voters. The user has never
 * seen this text, so an error names the option at fault and not a line. Return 0, or an exit status
 * after reporting the error.
 */
int parse_new_cluster(const struct command *cmd, struct pbft_cluster *c, const char *text,
		      const struct values *set, u32 replicas);

/*
 * If some members of @c have a loopback address and others do not, return a message that names one
 * of each, valid until the next call. Otherwise return NULL.
 */
const char *mixed_loopback(const struct pbft_cluster *c);

#endif /* PBFT_TOOLS_PBFTCTL_CONFIG_NEW_CLUSTER_H */
