/* SPDX-License-Identifier: GPL-2.0 */
/* Lets a command line name a replica by its machine instead of its id. */
#ifndef PBFT_LIB_CLI_MACHINE_NAMES_H
#define PBFT_LIB_CLI_MACHINE_NAMES_H

#include "lib/config/cluster.h"

#define DEFAULT_PORT	"7000"

enum member_kind { ANY_MEMBER, VOTING_MEMBER, STANDBY_MEMBER };

/*
 * Return the member at the machine @name, which is HOST:PORT, HOST, or a host name without its
 * domain. If several match, prefer one of @kind, and then that at the default port. Return NULL
 * with a message in @err if that leaves none or several.
 */
const struct pbft_node *find_machine(const struct pbft_cluster *c, const char *name,
				     enum member_kind kind, char *err, size_t errlen);
/* Set *@id to the replica that @word names by its id or its machine, or return false as above. */
bool find_replica_id(const struct pbft_cluster *c, const char *word, u32 *id, char *err, size_t errlen);

#endif /* PBFT_LIB_CLI_MACHINE_NAMES_H */
