/* SPDX-License-Identifier: GPL-2.0 */
/* Tells users of etcdctl and other tools what pbft-kv has in place of the words that they know. */
#ifndef PBFT_TOOLS_KV_HABITS_H
#define PBFT_TOOLS_KV_HABITS_H

/* These return a remedy, or NULL if they know none. */
const char *remedy_for_command(const char *name);
/* @arg is an argument such as "-wjson" or "--write-out=json". */
const char *remedy_for_option(const char *arg);
const char *remedy_for_count(const char *command, int n_args);

#endif /* PBFT_TOOLS_KV_HABITS_H */
