// SPDX-License-Identifier: GPL-2.0
/*
 * A typical hiredis program: client SOCKET. It pipelines large SETs and GETs, and exits with 1 if
 * it cannot connect or with 2 for a wrong reply.
 */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <string.h>

static struct redisContext *c;

/* Is @want the reply to the next command of the pipeline? */
static int next_is(const char *want)
{
	struct redisReply *r;
	int same = redisGetReply(c, (void **)&r) == REDIS_OK && r->str && !strcmp(r->str, want);

	if (!same)
		fprintf(stderr, "%s: %s\n", want, c->errstr);
	else
		freeReplyObject(r);
	return same;
}

int main(int argc, char **argv)
{
	char value[50001] = "";
	int i;

	c = redisConnectUnix(argv[1]);
	if (!c || c->err)
		return 1;
	memset(value, 'v', sizeof(value) - 1);
	for (i = 0; i < 8; i++) {
		redisAppendCommand(c, "SET hi%d %s", i, value);
		redisAppendCommand(c, "GET hi%d", i);
	}
	for (i = 0; i < 8; i++)
		if (!next_is("OK") || !next_is(value))
			return 2;
	redisFree(c);
	return 0;
}
