// SPDX-License-Identifier: GPL-2.0
/* pbftctl verify: checks a receipt, an archive or a snapshot, without a key or a network. */
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "database.h"
#include "lib/ledger/receipt.h"
#include "snapshot/format.h"

static void print_bytes(const char *name, struct pbft_slice s)
{
	printf("%-8s ", name);
	print_escaped(s.data, s.len, "");
	putchar('\n');
}

static void print_receipt(const struct pbft_proved *p)
{
	const struct pbft_ledger_entry *e = &p->entry;
	const struct pbft_author a = pbft_author_of(&e->author);
	struct json_object *o;

	if (!wants_json) {
		print_bytes("key", e->key);
		print_bytes("value", p->value);
		printf("author   %s\n", author_text(&a).s);
		printf("written  %s, revision %" PRIu64 "\n", utc_text(a.time).s, e->revision);
		printf("held     %s, revision %" PRIu64 "\n", utc_text(e->held_time).s, e->held_revision);
		print_signers(stdout, &p->signers);
		return;
	}
	o = json_object_new_object();
	put_string(o, "kind", "receipt");
	put_bytes(o, "key", e->key.data, e->key.len);
	put_bytes(o, "value", p->value.data, p->value.len);
	put_u64(o, "revision", e->revision);
	put_author(o, &a);
	put_u64(o, "held_revision", e->held_revision);
	put_string(o, "held_time", utc_text(e->held_time).s);
	put_signers(o, &p->signers);
	print_json(o);
}

static const char *other_form(struct span text)
{
	if (span_skip(&text, PBFT_SNAP_MAGIC))
		return "a snapshot in a pipe needs \"pbftctl snapshot verify -\"";
	return span_skip(&text, "{") ? "it is JSON: save its member receipt as a file" : NULL;
}

static int verify_receipt(const struct command *cmd, const char *path, const struct pbft_trust *trust)
{
	char why[PBFT_PROOF_WHY_MAX] = "out of memory";
	struct pbft_proved p;
	size_t len;
	u8 *text;
	int rc = pbft_file_read(strcmp(path, "-") ? path : "/dev/stdin", PBFT_RECEIPT_MAX, &text, &len);

	if (rc)
		return failed(cmd, "%s: %s", path, strerror(-rc));
	if (pbft_receipt_read(&p, (struct span){ (char *)text, len }, trust, why))
		rc = failed(cmd, "%s proves nothing: %s", path, other_form((struct span){ (char *)text, len }) ?: why);
	else
		print_receipt(&p);
	pbft_proved_free(&p);
	free(text);
	return rc;
}

static int verify_signed_snapshot(const struct command *cmd, const char *path, const struct pbft_trust *trust)
{
	struct pbft_snap_info info = {};
	struct evidence known = {};
	const int rc = verify_snapshot(cmd, path, NULL, &info) ?:
		       check_signatures(cmd, &info, *trust, &known);

	if (!rc)
		print_info(stdout, &info, &known);
	pbft_snap_info_free(&info);
	return rc;
}

/* A pipe is not opened twice, so it can only have a receipt. */
static int verify(const struct command *cmd, const char *path, const struct pbft_trust *trust)
{
	struct stat sb = {};
	u8 start[32] = {};
	int fd;

	if (!stat(path, &sb) && S_ISDIR(sb.st_mode))
		return verify_archive(cmd, path, trust);
	fd = S_ISREG(sb.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd >= 0 && read(fd, start, sizeof(start)) < 0)
		start[0] = 0;
	if (fd >= 0)
		close(fd);
	if (!memcmp(start, PBFT_SNAP_MAGIC, strlen(PBFT_SNAP_MAGIC)) || pbft_snap_is_etcd(start, sizeof(start)))
		return verify_signed_snapshot(cmd, path, trust);
	return verify_receipt(cmd, path, trust);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *path = NULL, *cluster = NULL;
	struct pbft_trust trust = {};
	struct pbft_cluster c = {};
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &cluster },
		FINGERPRINT_OPTION(&trust.fingerprint),
	};
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &path, 1, 1);

	if (!rc && (cluster || !pbft_digest_is_set(&trust.fingerprint))) {
		rc = find_cluster(cmd, &c, cluster);
		trust.file = &c;
	}
	rc = rc ?: verify(cmd, path, &trust);
	pbft_cluster_free(&c);
	return rc;
}

const struct command cmd_verify = {
	.name = "verify",
	.args = "FILE [-c CLUSTERFILE] [--fingerprint F]",
	.summary = "Check a receipt, an archive or a snapshot, offline.",
	.help =
	"It is valid if a quorum of the voters has signed it. Only the cluster file or the\n"
	"fingerprint says who those are, so get that from somebody whom you trust.\n"
	"  -c, --cluster FILE  a cluster file of any epoch\n"
	"  --fingerprint F     the cluster's fingerprint, which is enough by itself\n"
	"Exit status: 0 valid, 1 invalid, 4 an authentic archive with a hole or a fork.\n",
	.run = run,
};
