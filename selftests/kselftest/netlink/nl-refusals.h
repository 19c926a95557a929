/* SPDX-License-Identifier: GPL-2.0 */
/* Messages that the kernel must refuse: how they are described and sent. */
#ifndef PBFT_NL_REFUSALS_H
#define PBFT_NL_REFUSALS_H

#include "lib/netlink/priv.h"
#include "nl-spec.h"

#define TOP		-1	/* edit.entry for a top-level attribute */
#define CLIENT		4	/* edit.entry for the client; 0 to 3 are the replicas */
#define EDITS_MAX	4

enum edit_op {
	KEEP,
	OMIT,
	SET,			/* replace the attribute, or add it */
};

/* One change to an otherwise valid message. */
struct edit {
	int entry;
	int attr;
	enum edit_op op;
	const void *data;
	size_t len;
};

#define NO(entry, attr)		{ entry, attr, OMIT, NULL, 0 }
#define U8(entry, attr, v)	{ entry, attr, SET, (const u8[]){ v }, 1 }
#define U32(entry, attr, v)	{ entry, attr, SET, (const u32[]){ v }, 4 }
#define U64(entry, attr, v)	{ entry, attr, SET, (const u64[]){ v }, 8 }
#define STR(entry, attr, v)	{ entry, attr, SET, v, sizeof(v) }
#define RAW(entry, attr, v)	{ entry, attr, SET, &(v), sizeof(v) }

struct refusal {
	const char *what;
	u8 cmd;
	int err;
	const char *text;
	struct edit edits[EDITS_MAX];
};

/* The four replicas and one client that every message starts from. */
struct fixture {
	struct pbft_nl *nl;
	u8 private_key[5][32], public_key[5][32];
	const char *name;	/* the instance that messages are about */
	u32 id;			/* the instance's id, which a daemon's messages carry */
};

/* Send @r's message and return the kernel's error. pbft_nl_error() has the text. */
int send_refusal(struct fixture *fx, const struct refusal *r);

/* Check that the last command's error @err equals @wanted, and that its message is @text. */
void was_refused(struct fixture *fx, int err, int wanted, const char *text, const char *what);

/* Tests that cannot be written as a struct refusal. The instance @fx->name must be up. */
void test_many(struct fixture *fx);
void test_ring(struct fixture *fx);
/* These tests need the instance to be down, and leave it down. */
void test_raw_keys(struct fixture *fx);
void test_interface(struct fixture *fx);
/* nl-refusals-journal.c: creates and deletes its own instances. */
void test_journal(struct fixture *fx);

/* ---- nl-refusals-texts.c: finds error messages that no test has provoked ---- */

struct extack_text {
	const char *where, *format;
};

/* All extack texts in the module's source; ends with a NULL format. */
extern const struct extack_text extack_texts[];

void note_refusal(const char *text);
void test_all_texts(void);

/* ---- nl-refusals.c: ok() and diag() for the other files, with one test counter ---- */

bool point(bool good, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void diagnostic(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* ---- nl-refusals-set.c, nl-refusals-cmd.c: tables that end with an empty entry ---- */

extern const struct refusal set_new[], set_down[], set_up[];
extern const struct refusal commands[], commands_down[], commands_up[];
/* Commands to send on a socket that is not the daemon's, and on the daemon's bound socket. */
extern const struct refusal unprivileged_commands[], daemon_commands[];

#endif /* PBFT_NL_REFUSALS_H */
