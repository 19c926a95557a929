// SPDX-License-Identifier: GPL-2.0
/*
 * Writes and reads bundles, the files with which machines join a cluster (bundle.h). This file also
 * has the code that pbftctl init and invite share.
 */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

#include "bundle.h"
#include "lib/ledger/roster.h"
#include "lib/membership/card.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"
#include "lib/util/text.h"

#define MARK		BUNDLE_MARK
#define FIRST_LINE	MARK "%u. It has a private key: see pbftctl join."
/* The bundles of an earlier release have this comment, outside the checksum. */
#define RETAIN_LINE	"# Replicas join with --retain " DEFAULT_RETAIN "."
#define WHAT_IS_IT	"a bundle is a file such as cluster/m1.bundle, which pbftctl init or invite writes on the workstation"
#define BUNDLE_MAX	(4u << 20)

static const char *const roles[] = {
	[BUNDLE_VOTER] = "voter", [BUNDLE_STANDBY] = "standby", [BUNDLE_CLIENT] = "client",
};

/*
 * An earlier release would begin a cluster without the roles of its founding file. So a voter's
 * bundle then has format 2, whose checksum covers all lines.
 */
static u32 format_of(const struct bundle *b, const struct pbft_cluster *c)
{
	for (u32 i = 0; b->role == BUNDLE_VOTER && i < c->n_clients; i++)
		if (c->clients[i].role[0])
			return 2;
	return 1;
}

/* Return the text of @c without the marked lines, as earlier releases print it. */
static char *unnamed_text(const struct pbft_cluster *c)
{
	char *text = pbft_cluster_text(c), *to = text;

	for (const char *line = text, *end; line && *line; line = end) {
		end = strchr(line, '\n') + 1;
		if (*line != '#')
			to = (char *)memmove(to, line, end - line) + (end - line);
	}
	if (to)
		*to = 0;
	return text;
}

static void checksum(char hex[17], const struct bundle *b, const struct pbft_cluster *c)
{
	char *text = format_of(b, c) == 1 ? unnamed_text(c) : pbft_cluster_text(c);
	const __le64 time = cpu_to_le64(b->time), revision = cpu_to_le64(b->revision);
	const u8 role = b->role;
	const struct pbft_iov iov[] = {
		{ &role, 1 }, { b->key, sizeof(b->key) }, { b->service, strlen(b->service) + 1 },
		{ b->snapshot, strlen(b->snapshot) + 1 }, { text, text ? strlen(text) : 0 },
		{ &time, b->time ? sizeof(time) : 0 }, { &revision, revision ? sizeof(revision) : 0 },
	};
	struct pbft_digest d;

	pbft_hash(&d, iov, ARRAY_SIZE(iov));
	pbft_to_hex(hex, d.b, 8);
	free(text);
}

int bundle_write(const struct command *cmd, const struct bundle *b, const char *path)
{
	char key[PBFT_KEY_TEXT_LEN + 1], sum[17], start[200] = "", err[512], *text;
	struct pbft_cluster c;
	int len, rc;
	u32 format;

	if (pbft_cluster_parse(&c, path, b->cluster_text, err, sizeof(err)))
		return failed(cmd, "%s", err);
	checksum(sum, b, &c);
	format = format_of(b, &c);
	pbft_cluster_free(&c);
	pbft_key_to_text(key, b->key);
	if (b->time)
		sprintf(start, "Time = %" PRIu64 "\n", b->time);
	if (b->revision)
		sprintf(start + strlen(start), "AfterRevision = %" PRIu64 "\n", b->revision);
	if (b->retain)
		strcat(start, RETAIN_LINE "\n");
	len = asprintf(&text, FIRST_LINE "\nRole = %s\nKey = %s\nService = %s\nSnapshot = %s\n"
		       "Checksum = %s\n%s\n%s", format, roles[b->role], key, b->service,
		       b->snapshot[0] ? b->snapshot : "none", sum, start, b->cluster_text);
	explicit_bzero(key, sizeof(key));
	if (len < 0)
		return failed(cmd, "out of memory");
	rc = pbft_file_replace(path, text, len);
	explicit_bzero(text, len);
	free(text);
	return rc ? failed(cmd, "%s cannot be written: %s", path, strerror(-rc)) : 0;
}

static bool is_setting(const char *line)
{
	const char *at = line;

	while (isalpha((unsigned char)*at))
		at++;
	return at > line && at[strspn(at, " \t")] == '=';
}

/*
 * A bundle that was pasted from a message or a YAML block has text around it, and blanks or the
 * quotation mark ">" before its lines. Reduce @text to the lines from "Role" to the end of the
 * cluster file. The checksum shows whether they are complete.
 */
static void extract(char *text)
{
	const size_t size = strlen(text);
	bool within = false;
	char *to = text;

	for (const char *line = text, *end; *line; line = end) {
		line += strspn(line, " \t>");
		end = line + strcspn(line, "\n");
		end += !!*end;
		within |= is_setting(line) && !strncmp(line, "Role", strlen("Role"));
		if (within && !is_setting(line) && !strchr("[#;\n", *line))
			break;
		if (within)
			to = (char *)memmove(to, line, end - line) + (end - line);
	}
	explicit_bzero(to, text + size - to);
}

static bool parse_head(struct bundle *b, char sum[17])
{
	char role[16], key[PBFT_KEY_TEXT_LEN + 1];
	int end = 0, len = 0;
	bool ok;

	ok = sscanf(b->text, " Role = %15s Key = %44s Service = %255s Snapshot = %64s Checksum = %16s %n",
		    role, key, b->service, b->snapshot, sum, &end) == 5 &&
	     pbft_key_from_text(b->key, key) && !check_service(b->service);
	explicit_bzero(key, sizeof(key));
	if (sscanf(b->text + end, "Time = %19" SCNu64 " %n", &b->time, &len) == 1)
		end += len;
	if (sscanf(b->text + end, "AfterRevision = %19" SCNu64 " %n", &b->revision, &len) == 1)
		end += len;
	/* Earlier releases have written a date here. */
	if (sscanf(b->text + end, "# Made at %19" SCNu64 " %n", &(u64){ 0 }, &len) == 1)
		end += len;
	b->retain = !strncmp(b->text + end, RETAIN_LINE, strlen(RETAIN_LINE));
	if (b->retain)
		end += strlen(RETAIN_LINE);
	b->cluster_text = b->text + end + strspn(b->text + end, " \t\n");
	if (!strcmp(b->snapshot, "none"))
		b->snapshot[0] = 0;
	for (b->role = 0; ok && b->role < ARRAY_SIZE(roles); b->role++)
		if (!strcmp(role, roles[b->role]))
			return true;
	return false;
}

static int find_bundle(const struct command *cmd, char *text, const char *path)
{
	const char *mark = strstr(text, MARK);
	const unsigned long format = mark ? strtoul(mark + strlen(MARK), NULL, 10) : 1;

	if (format != 1 && format != 2)
		return failed(cmd, "%s: the bundle has format %lu, and this release of pbftctl reads formats 1 and 2",
			      path, format);
	if (!mark && strstr(text, PBFT_CARD_MARK))
		return failed(cmd, "%s is not a bundle, but a card: pbftctl init founds a cluster from cards, and pbftctl invite admits one",
			      path);
	if (mark && strstr(mark + 1, MARK))
		return failed(cmd, "%s has several bundles: give each machine only its own", path);
	extract(text);
	if (*text)
		return 0;
	return mark ? failed(cmd, "%s: the bundle is damaged: no line begins with \"Role =\"; have its line breaks been kept?",
			     path) :
		      failed(cmd, "%s is not a bundle, whose first line begins with \"" MARK "1\"; " WHAT_IS_IT, path);
}

/* Mail and chat programs insert Unicode spaces, which would hide a line or end the bundle early. */
static int check_spaces(const struct command *cmd, const char *text, const char *path)
{
	for (u32 number = 1; *text; number++) {
		const size_t len = strcspn(text, "\n");
		const u32 odd = pbft_text_non_ascii(text, len);

		if (pbft_text_is_invisible(odd))
			return failed(cmd, "%s:%u: the invisible character U+%04X appears in this line: remove it, or copy the bundle as a file",
				      path, number, odd);
		text += len + !!text[len];
	}
	return 0;
}

int bundle_read_text(const struct command *cmd, struct bundle *b, const char *path)
{
	char err[512];

	memset(b, 0, sizeof(*b));
	return !pbft_file_text(path, BUNDLE_MAX, &b->text, err, sizeof(err)) ? 0 :
	       failed(cmd, "%s; " WHAT_IS_IT, err);
}

bool bundle_is_cluster_file(const struct bundle *b)
{
	return strstr(b->text, "[Admin]") && !strstr(b->text, MARK) && !strstr(b->text, "Checksum =");
}

int bundle_parse(const struct command *cmd, struct bundle *b, const char *path)
{
	char err[512], sum[17], want[17];

	if (check_spaces(cmd, b->text, path) || find_bundle(cmd, b->text, path))
		return EXIT_FAILED;
	if (!parse_head(b, sum))
		return failed(cmd, "%s: the bundle is damaged: its lines Role, Key, Service, Snapshot and Checksum are malformed or incomplete",
			      path);
	if (pbft_cluster_parse(&b->cluster, "its cluster file", b->cluster_text, err, sizeof(err)))
		return failed(cmd, "%s: the bundle is damaged: %s", path, err);
	checksum(want, b, &b->cluster);
	if (strcmp(sum, want))
		return failed(cmd, "%s: the bundle is truncated or was edited: its checksum differs", path);
	if (pbft_cluster_fingerprint(&b->cluster, &(struct pbft_digest){}) == -EBADMSG)
		return failed(cmd, "%s: the bundle is truncated or was edited: its fingerprint differs", path);
	return 0;
}

int bundle_read(const struct command *cmd, struct bundle *b, const char *path)
{
	return bundle_read_text(cmd, b, path) ?: bundle_parse(cmd, b, path);
}

void bundle_free(struct bundle *b)
{
	if (b->text)
		explicit_bzero(b->text, strlen(b->text));
	free(b->text);
	pbft_cluster_free(&b->cluster);
	explicit_bzero(b, sizeof(*b));
}

const struct pbft_node *bundle_key_owner(const struct pbft_cluster *c, const u8 key[32])
{
	const struct pbft_node *node;
	u8 public_key[32];

	if (pbft_pubkey(public_key, key))
		return NULL;
	for (node = c->replicas; node < c->replicas + pbft_cluster_members(c); node++)
		if (!memcmp(node->public_key, public_key, sizeof(public_key)))
			return node;
	node = pbft_cluster_by_key(c, public_key);
	return node && !node->removed ? node : NULL;
}

static bool is_library(const char *path)
{
	const char *ending = strrchr(path, '.');

	return ending && !strcmp(ending, ".so");
}

const char *service_file(const char *service)
{
	if (!strncmp(service, "exec:/", strlen("exec:/")))
		return service + strlen("exec:");
	return *service == '/' && is_library(service) ? service : NULL;
}

const char *check_service(const char *service)
{
	if (!strcmp(service, "mvcc") || !strcmp(service, "kv") || !strcmp(service, "redis"))
		return NULL;
	if (!service_file(service))
		return "a service is mvcc (the store with etcd's data model), kv, redis, a program as exec:/PATH, or a library in C as /PATH.so; a path is the absolute one on the replicas' machines";
	for (const char *at = service; *at; at++)
		if (!isalnum((unsigned char)*at) && !strchr("_.:/+-", *at))
			return "the path of a service has only letters, digits and _.:/+-";
	return strlen(service) < SERVICE_MAX ? NULL : "the path of the service is too long";
}

int check_service_option(const struct command *cmd, const char *service)
{
	const char *wrong = service ? check_service(service) : NULL;

	if (service && !wrong && is_library(service) && *service != '/')
		wrong = "exec: runs a program, and this is a library: give its path without exec:";
	return wrong ? usage_error(cmd, "--service %s: %s", service, wrong) : 0;
}

int check_client_name(const struct command *cmd, const char *name)
{
	if (pbft_is_client_name(name))
		return 0;
	return usage_error(cmd, "\"%s\" is not the name of a client, which has up to %u letters, digits, '.', '_' and '-', and begins with a letter or digit",
			   name, PBFT_CLIENT_NAME_MAX);
}

int complete_endpoint(const struct command *cmd, char endpoint[ENDPOINT_MAX], const char *machine)
{
	const char *colon = strrchr(machine, ':');
	const bool has_port = colon && !strchr(colon, ']');

	if (strchr(machine, ','))
		return usage_error(cmd, "%s: separate machines by blanks, not by commas", machine);
	if (strstr(machine, "://"))
		return usage_error(cmd, "%s is not HOST or HOST:PORT, but a URL: give only the host, whose replica then uses port " DEFAULT_PORT,
				   machine);
	if (strchr(machine, '='))
		return usage_error(cmd, "%s is not HOST or HOST:PORT: a machine has no other name, and a setting follows --set",
				   machine);
	if (strlen(machine) + sizeof(":" DEFAULT_PORT) > ENDPOINT_MAX || !*machine ||
	    machine[strcspn(machine, " \t\r\n#;/")])
		return usage_error(cmd, "%s is not HOST or HOST:PORT", machine);
	sprintf(endpoint, "%s%s", machine, has_port ? "" : ":" DEFAULT_PORT);
	return 0;
}

void bundle_name(char name[NAME_MAX], const char *endpoint)
{
	const char *port = strrchr(endpoint, ':');
	const char *end = strcmp(port + 1, DEFAULT_PORT) ? port + strlen(port) : port;

	for (; endpoint < end; endpoint++)
		if (*endpoint != '[' && *endpoint != ']')
			*name++ = *endpoint == ':' ? '_' : *endpoint;
	strcpy(name, ".bundle");
}
