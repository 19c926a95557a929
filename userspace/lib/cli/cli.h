/* SPDX-License-Identifier: GPL-2.0 */
/* How the tools say things, to people and in JSON. */
#ifndef PBFT_LIB_CLI_CLI_H
#define PBFT_LIB_CLI_CLI_H

#include <json-c/json.h>
#include <linux/types.h>
#include <pbft/health.h>
#include <stdarg.h>
#include <stdio.h>

/* ---- text.c -------------------------------------------------------------------- */

/* Returned by value: printf("%s", span_text(ns).s). */
struct word {
	char s[32];
};

/* Rounded to five characters or so: "1.5ms", "12min"; "3.2G"; "17k". */
struct word span_text(u64 ns);
struct word size_text(u64 bytes);
struct word count_text(double count);
/* The one way to write a moment, @ns since 1970: ISO 8601, local time with its offset. */
struct word moment_text(u64 ns);

enum colour {
	COLOUR_GOOD = 32,
	COLOUR_WARNING = 33,
	COLOUR_BAD = 31,
};

/* @text on standard output, padded to @width. In colour on a terminal, unless NO_COLOR is set. */
void print_coloured(enum colour colour, int width, const char *text);

/* ---- json.c: without memory the program ends ------------------------------------- */

extern bool wants_json;		/* --json */

void put_json(struct json_object *o, const char *key, struct json_object *v);
void put_u64(struct json_object *o, const char *key, u64 v);
void put_bool(struct json_object *o, const char *key, bool v);
void put_string(struct json_object *o, const char *key, const char *v);
/* Any bytes: as @key if they are UTF-8, else in hexadecimal as KEY_hex. */
void put_bytes(struct json_object *o, const char *key, const void *bytes, size_t len);
void hex_text(char *out, const u8 *bytes, size_t len);	/* 2 * len + 1 chars */
/* On standard output, in one line or several; @o is freed. */
void print_json_line(struct json_object *o);
void print_json(struct json_object *o);
/* One line; @value NULL: only the key. */
void print_record_json(const void *key, size_t klen, const void *value, size_t vlen);
/* On standard error: "WHO: sentence", or {"program": WHO, "error": sentence}. */
void print_error(const char *who, const char *fmt, va_list ap) __attribute__((format(printf, 2, 0)));

/* ---- complain.c ----------------------------------------------------------------- */

struct option;

extern const char *member_client;	/* WHO */

void report_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* Before getopt_long(): option @json sets wants_json, also for a mistake in front of it. */
void find_json(int argc, char **argv, const char *letters, const struct option *options, int json);
void wrong_option(char **argv);		/* getopt_long() has returned '?' */
/* Write what is left. false: something was lost, which was said unless the reader is gone. */
bool output_complete(void);

/* ---- progress.c ----------------------------------------------------------------- */

/* After two seconds a terminal is shown "WHAT: 2 s". false: it is not, or sees another already. */
bool progress_begin(const char *what);
void progress_record(void);		/* one more is done */
void progress_end(void);		/* the line goes; print_error() does this, too */

/* ---- health.c ------------------------------------------------------------------- */

const char *member_state_name(u32 state);
/* One line: does the cluster work, and how many more failures does it stand? */
void print_verdict(const struct pbft_health *h);
struct json_object *verdict_json(const struct pbft_health *h);
struct json_object *member_json(const struct pbft_health *h, u32 id);
/* A row for each replica, and the verdict; or both in JSON. */
void print_health(const struct pbft_health *h);

#endif /* PBFT_LIB_CLI_CLI_H */
