/* SPDX-License-Identifier: GPL-2.0 */
/*
 * The parser for RESP requests: arrays of strings, and inline commands. Its memory is bounded
 * whatever lengths the client announces.
 */
#ifndef PBFT_GATEWAY_REDIS_RESP_H
#define PBFT_GATEWAY_REDIS_RESP_H

#include "lib/util/buf.h"

/* Maximum size of a parsed command in bytes, counting a 4-byte length for each argument. */
#define RESP_COMMAND_MAX	(60 * 1024 - 16)
#define RESP_LINE_MAX		(16 * 1024)

enum resp_state {
	RESP_MORE,	/* the command is not complete */
	RESP_COMMAND,
	RESP_ERROR,	/* see resp->error; the stream cannot continue */
};

struct resp {
	struct buf command;	/* le32 argument count, then length-prefixed arguments */
	uint32_t argc;
	bool too_large;		/* the command exceeded RESP_COMMAND_MAX and was discarded */
	char error[48];		/* the parse error; once it is set, parsing stops */
	/* Private to the parser. */
	uint32_t args_left;
	/* The unread bytes of the current argument, including its CRLF, or -1 between arguments. */
	int64_t bulk_left;
};

/*
 * Parse @data, and set *@used to the number of bytes consumed. After RESP_MORE the caller passes
 * the unconsumed bytes of an incomplete line again, followed by new input. After RESP_COMMAND the
 * next call starts a new command.
 */
enum resp_state resp_take(struct resp *r, const uint8_t *data, size_t len, size_t *used);
void resp_free(struct resp *r);

/* Iterate over the arguments, starting with *@at = 0. Return false after the last one. */
bool resp_arg(const struct buf *command, size_t *at, const uint8_t **s, uint32_t *len);

/* A string in a command or a reply. */
struct token {
	const void *s;
	uint32_t len;
};

/*
 * These read a part of a reply at *@p, and advance *@p. They return false if it is malformed. The
 * first reads a line with the type byte @kind and a number, and the second a bulk string or nil.
 */
bool resp_number(const uint8_t **p, const uint8_t *end, char kind, long long *v);
bool resp_string(const uint8_t **p, const uint8_t *end, struct token *s, bool *nil);
/* Are these bytes exactly @count whole replies? */
bool resp_has_replies(const uint8_t *data, size_t len, uint32_t count);

#endif /* PBFT_GATEWAY_REDIS_RESP_H */
