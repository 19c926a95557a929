// SPDX-License-Identifier: GPL-2.0
/*
 * Checks that every error message in the module's source has been provoked. The list is
 * generated at build time. Messages that cannot be provoked here are listed below, with the
 * reason.
 */
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "nl-refusals.h"

#define MEMORY	"takes an allocation that fails: fault injection"
#define UNSET	"netlink does not set it"
#define GUARD	"the checks before it leave no such case"
#define KERNEL	"takes a kernel without it"
#define DEVICE	"takes a disk that fails: journal.sh"
#define RECORDS	"takes a journal that a replica has used: unit-durable"
#define USERNS	"takes a user namespace that is not the first"
#define LIMIT	"takes a daemon without CAP_IPC_LOCK: daemon_abuse.sh"
#define RACE	"takes a race with another command"
#define BATCHES	"takes a cluster that works: lost_answer.sh"

static const struct {
	const char *text, *why;
} excused[] = {
	{ "no memory for *", MEMORY },
	{ "no key of generation %u for node %u (error %d)", MEMORY },
	{ "the client limit must be *", UNSET },
	{ "the resend interval must be *", UNSET },
	{ "the rejoin interval must be *", UNSET },
	{ "replica %u, the local one, is missing", GUARD },
	{ "replica %u is missing", GUARD },
	{ "the core refuses *", GUARD },
	{ "*: its keys cannot be derived (error %d)", GUARD },
	{ "the private key is not usable", GUARD },	/* after clamping, every key is usable */
	{ "the socket for the local replica's endpoint cannot be opened", GUARD },
	{ "this kernel has no Curve25519: *", KERNEL },
	{ "this kernel lacks gcm(aes): *", KERNEL },
	{ "this processor's aliasing caches do not allow a ring", KERNEL },
	{ "the ring is larger than RLIMIT_MEMLOCK *", LIMIT },
	{ "this kernel lacks the address family *", KERNEL },
	{ "the reply does not fit into one message: repeat the request with NLM_F_DUMP", RACE },
	{ "the instance is down", RACE },
	{ "an earlier answer was lost: bind again", BATCHES },
	{ "this replica cannot step down now", "depends on the peers: step_down.sh" },
	{ "the local replica's endpoint is in another VRF *", "takes a VRF: vrf.sh" },
	{ "the journal failed: *", DEVICE },
	{ "the journal was written with a different *", RECORDS },
	{ "it is down, but *", DEVICE },
	{ "the journal cannot be written", DEVICE },
	{ "the journal cannot be reset", DEVICE },
	{ "the kernel cannot read and write the journal's file or device", GUARD },
	{ "creating an instance needs CAP_NET_ADMIN in the initial user namespace", USERNS },
	{ "bringing an instance up needs CAP_NET_ADMIN in the initial user namespace", USERNS },
};

static char **seen;
static size_t count;

void note_refusal(const char *text)
{
	char **more = realloc(seen, (count + 1) * sizeof(*seen));

	if (!more)
		abort();
	seen = more;
	seen[count++] = strdup(text);
}

/* Convert a format string to a pattern that matches its messages. */
static void to_pattern(char *out, size_t cap, const char *format)
{
	size_t n = 0;

	for (; *format && n + 3 < cap; format++) {
		if (*format == '%' && format[1]) {
			out[n++] = '*';
			while (format[1] == 'l')
				format++;
			format++;
			continue;
		}
		if (strchr("*?[\\", *format))
			out[n++] = '\\';
		out[n++] = *format;
	}
	out[n] = '\0';
}

static bool was_provoked(const char *format)
{
	char pattern[256];

	to_pattern(pattern, sizeof(pattern), format);
	for (size_t i = 0; i < count; i++)
		if (!fnmatch(pattern, seen[i], 0))
			return true;
	return false;
}

/* Return why @format need not be provoked, or NULL. Entries of excused[] are glob patterns. */
static const char *excuse(const char *format)
{
	for (u32 i = 0; i < ARRAY_SIZE(excused); i++)
		if (!fnmatch(excused[i].text, format, 0))
			return excused[i].why;
	return NULL;
}

void test_all_texts(void)
{
	u32 provoked = 0, other = 0;

	for (const struct extack_text *t = extack_texts; t->format; t++) {
		const char *why = excuse(t->format);

		if (was_provoked(t->format)) {
			provoked++;
		} else if (why) {
			other++;
			diagnostic("not provoked: %s: \"%s\": %s", t->where, t->format, why);
		} else {
			point(false, "provoked: %s: \"%s\"", t->where, t->format);
		}
	}
	point(provoked > 60, "%u of the module's error messages were provoked, %u are exempt",
	   provoked, other);
}
