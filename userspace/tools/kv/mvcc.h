/* SPDX-License-Identifier: GPL-2.0 */
/* pbft-kv: the commands of the service mvcc. Functions that return an int return an exit status. */
#ifndef PBFT_TOOLS_KV_MVCC_H
#define PBFT_TOOLS_KV_MVCC_H

#include <pbft/mvcc.h>

#include "tool.h"

const char *mvcc_error_text(struct tool *t, int err);
int mvcc_status_of(int err);
/* Report @err unless it is 0, and return the matching exit status. */
int mvcc_exit_status(struct tool *t, int err);
/* Run one request, and report its failure. The caller frees *@res; @res may be NULL. */
int mvcc_request(struct tool *t, const struct pbft_mvcc_request *rq, struct pbft_mvcc_response **res);
/*
 * Ask whether the cluster runs the service mvcc, which alone accepts keys and values beyond the limits
 * of <pbft/kv.h>. Return true also if it does not answer, so that the next request reports the outage
 * and the user is not blamed for a size.
 */
bool may_run_mvcc(struct tool *t);

/* Set the range of @rq from KEY [END] and --prefix. @buf must live as long as @rq. */
bool take_range(const struct tool *t, int argc, char **argv, struct pbft_mvcc_request *rq,
		u8 buf[PBFT_MVCC_LONG_KEY_MAX + 1]);
/* These store an s64, and return as the parsers of lib/cli/values.h do. */
const char *parse_lease(void *id, const char *text);
const char *parse_ttl(void *seconds, const char *text);
const char *parse_positive(void *number, const char *text);
/* Parse a command's argument with one of them. Return false after reporting an error. */
bool take_argument(const char *what, const char *text, typeof(parse_lease) *parse, s64 *to);

/* Print a tab, and then the untrusted bytes @s, escaped so that they stay on one line. */
void print_field(struct pbft_slice s);
struct json_object *kv_json(const struct pbft_mvcc_kv *kv);
void print_kv(const struct pbft_mvcc_kv *kv);

/* Report the value that cas found instead of the expected one. @value is NULL for a missing key. */
int report_conflict(const struct pbft_slice *value);

/*
 * The commands put, get, cas and del, sent as mvcc requests. They are used for sizes and options
 * that the operations of <pbft/kv.h> do not support.
 */
int mvcc_put(struct tool *t, struct pbft_slice key, struct pbft_slice value);
int mvcc_get(struct tool *t, const char *key);
int mvcc_cas(struct tool *t, const char *key, const char *old, const char *value);
int mvcc_del(struct tool *t, char *key);
/* Dump the keys that begin with @prefix, all as of the same revision. */
int mvcc_dump(struct tool *t, struct dump *dump, const char *prefix, bool values);

#endif /* PBFT_TOOLS_KV_MVCC_H */
