/* SPDX-License-Identifier: GPL-2.0 */
/* Output helpers for the command-line tools, in text and in JSON. */
#ifndef PBFT_LIB_CLI_CLI_H
#define PBFT_LIB_CLI_CLI_H

#include <json-c/json.h>
#include <linux/types.h>
#include <pbft/health.h>
#include <pbft/ledger.h>
#include <stdarg.h>
#include <stdio.h>

/* ---- format.c ------------------------------------------------------------------ */

/* A short string that is returned by value, as in printf("%s", duration_text(ns).s). */
struct short_text {
	char s[32];
};

/* Format a value, rounded to about five characters: "1.5ms", "12min"; "3.2G"; "17k". */
struct short_text duration_text(u64 ns);
struct short_text size_text(u64 bytes);
struct short_text count_text(double count);
/* Format a timestamp, in ns since 1970, as ISO 8601 local time with its UTC offset. */
struct short_text timestamp_text(u64 ns);

enum colour {
	COLOUR_GOOD = 32,
	COLOUR_WARNING = 33,
	COLOUR_BAD = 31,
};

/* Print @text, padded to @width. It is coloured on a terminal, unless NO_COLOR is set. */
void print_coloured(enum colour colour, int width, const char *text);
/* Print any bytes to standard output as pbft_escape() does, except for the characters in @kept. */
void print_escaped(const void *bytes, size_t len, const char *kept);
/* Like print_escaped() on a terminal. A file or a pipe gets the exact bytes. */
void print_stored(const void *bytes, size_t len, const char *kept);

/* ---- json.c: these exit if memory runs out --------------------------------------- */

extern bool wants_json;		/* the option --json was given */

void put_json(struct json_object *o, const char *key, struct json_object *v);
void put_u64(struct json_object *o, const char *key, u64 v);
void put_s64(struct json_object *o, const char *key, s64 v);
void put_bool(struct json_object *o, const char *key, bool v);
void put_string(struct json_object *o, const char *key, const char *v);
/*
 * Add @bytes to @o as the string member @key. If they are not valid UTF-8, write them in
 * hexadecimal and append "_hex" to the member's name.
 */
void put_bytes(struct json_object *o, const char *key, const void *bytes, size_t len);
/* Print @o to standard output, in one line or in several, and free it. */
void print_json_line(struct json_object *o);
void print_json(struct json_object *o);
void fprint_json(FILE *f, struct json_object *o);
/* Print an object whose only member is the string @key, in one line. */
void print_json_string(const char *key, const char *v);
/* Print a key and its value as one line of JSON. If @value is NULL, print only the key. */
void print_record_json(const void *key, size_t klen, const void *value, size_t vlen);
/* Print "WHO: message" or {"program": WHO, "error": message} to standard error. */
void print_error(const char *who, const char *fmt, va_list ap) __attribute__((format(printf, 2, 0)));

/* ---- author.c ------------------------------------------------------------------- */

struct author_text {
	char s[200];
};

/* Format a time in ns since 1970 as RFC 3339 in UTC, or 0 as "-". */
struct short_text utc_text(u64 ns);
struct author_text author_text(const struct pbft_author *a);
/* Add those of the members time, client, name and public_key that are known. */
void put_author(struct json_object *o, const struct pbft_author *a);

/* ---- error.c -------------------------------------------------------------------- */

extern const char *program_name;	/* the prefix of error messages */
extern bool errors_are_a_log;	/* report_error() drops a line instead of waiting for its reader */

void report_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/*
 * Flush standard output. Return false if any output was lost, and print an error message unless the
 * cause is EPIPE.
 */
bool output_complete(void);

/* The permissions that a file must not have if it receives a private key, or stored data. */
enum secrecy { OUTPUT_KEY = 0077, OUTPUT_DATA = 0007 };

/*
 * Call this before printing secrets. If standard output is a file with such permissions, leave only
 * its owner's. Return false after reporting that this is not possible.
 */
bool protect_output(enum secrecy forbidden);

/* ---- progress.c ----------------------------------------------------------------- */

/*
 * Start a progress line, "WHAT: 2 s", which appears on the terminal after two seconds. Return false
 * if there is no terminal, or progress is being shown already.
 */
bool progress_begin(const char *what);
void progress_record(void);		/* add one to the record count in the progress line */
void progress_end(void);		/* erase the progress line; print_error() does this too */

/* ---- health_table.c ------------------------------------------------------------- */

const char *member_state_name(u32 state);
/* Print in one line whether the cluster works, and how many more failures it tolerates. */
void print_verdict(const struct pbft_health *h);
struct json_object *verdict_json(const struct pbft_health *h);
struct json_object *member_json(const struct pbft_health *h, u32 id);

/* A standby's row. Its strings are printable, and @release is empty if it is not known. */
struct standby_row {
	char address[320], release[20];
	bool answers;
	u64 heard;		/* the age of its last report; UINT64_MAX: there is none */
	u64 disk_free;
};

/*
 * Print a table with a row for each replica and each of the @count @standbys, and then
 * print_verdict()'s line, or all that in JSON. @standbys is NULL if they are not known.
 */
void print_health(const struct pbft_health *h, const struct standby_row *standbys, u32 count);
/* The parts of print_health(), for a caller that has more to say. */
void print_health_rows(const struct pbft_health *h, const struct standby_row *standbys, u32 count);
struct json_object *health_json(const struct pbft_health *h, const struct standby_row *standbys,
				u32 count);

#endif /* PBFT_LIB_CLI_CLI_H */
