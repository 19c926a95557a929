/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What clients send: arrays of strings, or lines of words. Trusts nothing: memory is bounded
 * whatever is announced.
 */
#ifndef PBFT_GATEWAY_REDIS_RESP_H
#define PBFT_GATEWAY_REDIS_RESP_H

#include "gateway/common/buf.h"

#define RESP_COMMAND_MAX	(60 * 1024 - 16)	/* bytes, with 4 for each argument */
#define RESP_LINE_MAX		(16 * 1024)

enum resp_state {
	RESP_MORE,	/* the command is not complete */
	RESP_COMMAND,
	RESP_ERROR,	/* resp->error: nothing that follows makes sense */
};

struct resp {
	struct buf command;	/* le32 number of arguments, and these as strings */
	uint32_t argc;
	bool too_large;		/* it was dropped */
	char error[48];		/* from then on there are no commands */
	/* inside */
	uint32_t args_left;
	int64_t bulk_left;	/* with the end of line; -1: it has not begun */
};

/*
 * Take some of @data: *@used bytes. With RESP_MORE and a line that is not complete, they come
 * again with more behind them. After RESP_COMMAND the next one begins.
 */
enum resp_state resp_take(struct resp *r, const uint8_t *data, size_t len, size_t *used);
void resp_free(struct resp *r);

/* One argument after the other, from the first one: *@at begins as 0. false: no more. */
bool resp_arg(const struct buf *command, size_t *at, const uint8_t **s, uint32_t *len);

#endif /* PBFT_GATEWAY_REDIS_RESP_H */
