// SPDX-License-Identifier: GPL-2.0
/* pbft-service: loads a service written in C, and speaks pbftd's service protocol on its behalf. */
#include <dlfcn.h>
#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include "lib/cli/options.h"
#include "lib/cli/output.h"
#include "lib/cli/version.h"
#include "lib/util/buf.h"
#include "lib/util/escape.h"
#include "pages.h"

#define BATCH_HEAD	17	/* bytes of the type letter, the sequence number and the time */
#define REQUEST_HEAD	8	/* bytes of the client id and the operation's length */
#define STACK_FILLED	(1u << 16)

/* A buffer that is handed to the service during an operation, and freed after the operation. */
struct given {
	struct given *next;
	uint8_t data[];
};

struct running {
	struct pbft_op op;
	uint64_t time;
	uint32_t client;
	bool refused;
	struct given *given;
	struct buf result;	/* reused for all operations */
};

static const struct pbft_service *service;
/* The key prefix of the records that clients may read with pbft-kv follow, or NULL. */
static const char *published;

/* ---- the functions that a service calls during an operation ----------------------- */

static struct running *to_running(struct pbft_op *op)
{
	return (struct running *)op;	/* @op is the first member of struct running */
}

static struct pbft_bytes copy_for_service(struct running *r, const void *data, size_t len)
{
	struct given *g = need(malloc(sizeof(*g) + len + 1));
	const struct pbft_bytes b = { g->data, len };

	memcpy(g->data, data, len);
	g->data[len] = 0;
	g->next = r->given;
	r->given = g;
	return b;
}

/*
 * Read pbftd's answer to the service's lookup in the state. Return nonzero if pbftd found a record,
 * and set @rest to the answer's payload.
 */
static int answer(struct running *r, struct pbft_bytes *rest)
{
	uint32_t len;
	uint8_t *frame = frame_answer(&len);

	*rest = frame[1] ? copy_for_service(r, frame + 2, len - 2) : (struct pbft_bytes){ "", 0 };
	len = frame[1];
	free(frame);
	return len;
}

static int op_get(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes *value)
{
	frame_begin('g', key.len);
	frame_add(key.data, key.len);
	return answer(to_running(op), value);
}

static int op_next(struct pbft_op *op, struct pbft_bytes prefix, struct pbft_bytes *key,
		   struct pbft_bytes *value)
{
	struct running *r = to_running(op);
	struct pbft_bytes found;

	if (!pages_next(prefix, key, &found)) {
		*key = pbft_text("");
		*value = *key;
		return 0;
	}
	*key = copy_for_service(r, key->data, key->len);
	*value = copy_for_service(r, found.data, found.len);
	return 1;
}

static void op_put(struct pbft_op *op, struct pbft_bytes key, struct pbft_bytes value)
{
	pages_written(key);
	frame_begin('p', 4 + key.len + value.len);
	frame_string(key);
	frame_add(value.data, value.len);
}

static void op_remove(struct pbft_op *op, struct pbft_bytes key)
{
	pages_written(key);
	frame_begin('d', key.len);
	frame_add(key.data, key.len);
}

static void op_reply(struct pbft_op *op, struct pbft_bytes data)
{
	struct running *r = to_running(op);

	if (!r->refused && buf_add(&r->result, data.data, data.len))
		need(NULL);
}

static int op_refuse(struct pbft_op *op, const char *why)
{
	struct running *r = to_running(op);

	if (!r->refused) {
		r->result.len = 0;
		op_reply(op, pbft_text(why));
		r->refused = true;
	}
	return 1;
}

static uint64_t op_time(struct pbft_op *op)
{
	return to_running(op)->time;
}

static uint32_t op_client(struct pbft_op *op)
{
	return to_running(op)->client;
}

static int op_open_key(struct pbft_op *op, struct pbft_bytes *key)
{
	frame_begin('k', 0);
	return answer(to_running(op), key);
}

static const struct pbft_service_calls calls = {
	.size = sizeof(calls),
	.get = op_get,
	.next = op_next,
	.put = op_put,
	.remove = op_remove,
	.reply = op_reply,
	.refuse = op_refuse,
	.time = op_time,
	.client = op_client,
	.open_key = op_open_key,
};

/*
 * To help pbft-service-check find reads of uninitialized memory, the C library fills the heap with
 * the pattern in MALLOC_PERTURB_. This function does the same for the stack.
 */
static __attribute__((noinline)) void fill_stack(void)
{
	const char *value = getenv("MALLOC_PERTURB_");
	char filler[STACK_FILLED];

	if (!value)
		return;
	memset(filler, atoi(value), sizeof(filler));
	asm volatile("" : : "r"(filler) : "memory");
}

static void execute(struct running *r, const uint8_t *request, uint32_t len)
{
	const struct pbft_bytes given = copy_for_service(r, request, len);
	struct given *g;
	uint8_t status;
	int ret;

	r->refused = false;
	r->result.len = 0;
	fill_stack();
	ret = service->execute(&r->op, given);
	if (ret != 0 && ret != 1)
		errx(1, "%s: execute() has returned %d", service->name, ret);
	status = ret || r->refused;
	frame_begin('=', 1 + r->result.len);
	frame_add(&status, 1);
	frame_add(r->result.data, r->result.len);
	pages_discard();
	while ((g = r->given)) {
		r->given = g->next;
		free(g);
	}
}

static void execute_batch(struct running *r, const uint8_t *frame, uint32_t size)
{
	uint32_t at = BATCH_HEAD, len;

	if (size < BATCH_HEAD || frame[0] != 'B')
		errx(1, "pbftd has sent a malformed batch");
	r->time = get_unaligned_le64(frame + 9);
	while (at < size) {
		len = size - at < REQUEST_HEAD ? size : get_unaligned_le32(frame + at + 4);
		if (len > size - at - REQUEST_HEAD)
			errx(1, "pbftd has sent a malformed batch");
		r->client = get_unaligned_le32(frame + at);
		execute(r, frame + at + REQUEST_HEAD, len);
		at += REQUEST_HEAD + len;
	}
}

static void load(const char *path)
{
	void *program = dlopen(path, RTLD_NOW | RTLD_LOCAL);

	if (!program)
		errx(1, "%s", dlerror());
	service = dlsym(program, "pbft_service");
	if (!service)
		errx(1, "%s: it does not define pbft_service (pbft/service.h)", path);
	if (service->size < sizeof(*service) || !service->name || !service->execute)
		errx(1, "%s: pbft_service lacks its size, name or function", path);
	published = dlsym(program, "pbft_publishes");
}

static void hello(void)
{
	const uint8_t version[] = { PROTOCOL, 0, 0, 0 };
	const size_t len = strlen(service->name);
	uint8_t *frame;
	uint32_t size;

	frame = frame_take(&size);
	if (!frame)
		exit(0);
	if (size < 5 || frame[0] != 'H')
		errx(1, "standard input is not from pbftd");
	free(frame);
	frame_begin('h', sizeof(version) + len + (published ? 1 + strlen(published) : 0));
	frame_add(version, sizeof(version));
	frame_add(service->name, len + !!published);
	if (published)
		frame_add(published, strlen(published));
}

static int output_status(void)
{
	errno = pbft_output_end();
	if (errno)
		warn("standard output");
	return !!pbft_output_end();
}

int main(int argc, char **argv)
{
	struct running r = { .op.calls = &calls };
	struct command_line cl = { 0 };
	const enum parsed parsed = parse_options(&cl, argc, argv);
	uint8_t *frame;
	uint32_t len;

	pbft_output_begin();
	if (parsed == PARSED_VERSION) {
		pbft_print_version("pbft-service");
		return output_status();
	}
	if (parsed == PARSED_HELP) {
		puts("usage: pbft-service FILE.so\n"
		     "\n"
		     "Run a service written in C. pbftd starts this program for its option\n"
		     "--service ./FILE.so. See Documentation/develop/services.rst.\n"
		     "\n"
		     "  -h, --help\n"
		     "  -V, --version");
		return output_status();
	}
	if (parsed == PARSED_ERROR)
		errx(2, "%s", pbft_escaped(cl.error, strlen(cl.error)));
	if (cl.n_args != 1 || cl.args[0][0] == '-')
		errx(2, "one argument is needed: a service, FILE.so");
	if (isatty(STDIN_FILENO))
		errx(2, "only pbftd starts this program; run pbftd --service %s", cl.args[0]);
	frames_begin();
	load(cl.args[0]);
	hello();
	while ((frame = frame_take(&len))) {
		execute_batch(&r, frame, len);
		free(frame);
	}
	buf_free(&r.result);
	return 0;
}
