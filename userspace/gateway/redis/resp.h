/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parser for RESP requests: arrays of strings, and inline commands. Its memory is bounded
 * whatever lengths the client announces.
 */
#ifndef PBFT_GATEWAY_REDIS_RESP_H
#define PBFT_GATEWAY_REDIS_RESP_H

#include "gateway/common/buf.h"

#define RESP_COMMAND_MAX	(60 * 1024 - 16)	/* bytes, with 4 for each argument */
#define RESP_LINE_MAX		(16 * 1024)

enum resp_state {
	RESP_MORE,	/* the command is not complete */
	RESP_COMMAND,
	RESP_ERROR,	/* see resp->error; the stream cannot continue */
};

struct resp {
	struct buf command;	/* le32 number of arguments, and these as strings */
	uint32_t argc;
	bool too_large;		/* the command was discarded */
	char error[48];		/* once set, no more commands are parsed */
	/* Private to the parser. */
	uint32_t args_left;
	int64_t bulk_left;	/* including the line end; -1: not started */
};

/*
 * Consume *@used bytes of @data. After RESP_MORE the caller passes the unconsumed bytes of an
 * incomplete line again, followed by new input. After RESP_COMMAND the next call starts a new
 * command.
 */
enum resp_state resp_take(struct resp *r, const uint8_t *data, size_t len, size_t *used);
void resp_free(struct resp *r);

/* Iterate over the arguments, starting with *@at = 0. Return false after the last one. */
bool resp_arg(const struct buf *command, size_t *at, const uint8_t **s, uint32_t *len);

#endif /* PBFT_GATEWAY_REDIS_RESP_H */
