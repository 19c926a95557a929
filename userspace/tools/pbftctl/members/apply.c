// SPDX-License-Identifier: GPL-2.0
/* pbftctl apply: does what change, sign and submit do, without a file between them. */
#include <inttypes.h>
#include <unistd.h>

#include "change.h"
#include "session.h"

struct apply {
	struct signing s;
	struct pbft_cluster file;
	struct values keys;		/* the files of -k */
	struct values signers;		/* those among them that sign */
	struct admin_options options;
	char default_signer[PATH_MAX];
};

/*
 * The key of a client submits the change. Any other key signs it, even if it is not an
 * administrator's yet, because the change may add it. Set *@is_admin if it is one already.
 */
static int sort_key(struct apply *a, const char *path, bool *is_admin)
{
	u8 key[32], public_key[32], sign_key[32];
	const int rc = load_client_key(a->s.cmd, key, public_key, path);
	const bool admin = !rc && !pbft_sign_key(sign_key, key) && pbft_cluster_admin(&a->file, sign_key);
	const struct pbft_node *node = rc ? NULL : pbft_cluster_by_key(&a->file, public_key);
	const bool client = node && node->id >= PBFT_CLIENT_ID_MIN;

	explicit_bzero(key, sizeof(key));
	if (client && a->options.key_file)
		return usage_error(a->s.cmd, "%s and %s are both keys of clients, and only one submits the change: give a rotated key by --new-key",
				   a->options.key_file, path);
	if (client)
		a->options.key_file = path;
	if (admin || !client)
		a->signers.v[a->signers.count++] = path;
	*is_admin |= admin;
	return rc;
}

static int find_keys(struct apply *a)
{
	const char *cluster = a->options.cluster_file;
	bool has_admin = false;

	for (int i = 0; i < a->keys.count; i++) {
		const int rc = sort_key(a, a->keys.v[i], &has_admin);

		if (rc)
			return rc;
	}
	if (has_admin)
		return 0;
	if (!pbft_find_beside(a->default_signer, cluster, "admin.key") &&
	    !pbft_find_beside(a->default_signer, pbft_directory_cluster(), "admin.key"))
		return usage_error(a->s.cmd, "no administrator's key: -k names none, and there is no admin.key beside %s; run this where pbftctl init has written that key",
				   cluster);
	a->signers.v[a->signers.count++] = a->default_signer;
	return 0;
}

/* A path that needs a lower Mtu may lose every download of the membership. */
static bool only_lowers_mtu(const struct pbft_cluster *c, const char **words)
{
	u64 mtu;

	return !strcmp(words[0], "set") && words[1] && !words[2] && !strncmp(words[1], "Mtu=", 4) &&
	       pbft_number_from_text(&mtu, words[1] + 4, U32_MAX) && mtu < c->mtu;
}

static int prepare(struct apply *a, struct admin_session *session, const char **words)
{
	struct signing *s = &a->s;
	int rc = only_lowers_mtu(&a->file, words) ? 0 : admin_fetch(session);

	s->before = admin_cluster(session) ?: &a->file;
	rc = rc ?: compose(s->cmd, &s->ch, s->before, words) ?: validate_change(s);
	for (int i = 0; !rc && i < a->signers.count; i++)
		rc = sign_with(s, a->signers.v[i]);
	return rc;
}

/* An existing file may have the others' signatures, so it is not replaced. */
int pass_on(const struct signing *s, const char *lacking, const struct admin_options *options)
{
	struct json_object *o;
	char path[64];
	u32 copy = 1;

	sprintf(path, "change-%" PRIu64, s->ch.number);
	while (!access(path, F_OK))
		sprintf(path, "change-%" PRIu64 ".%u", s->ch.number, ++copy);
	if (!options->dry_run && write_change(s, path))
		return EXIT_FAILED;
	if (wants_json) {
		o = signing_json(s);
		put_string(o, "file", options->dry_run ? "" : path);
		print_json(o);
		return EXIT_UNSIGNED;
	}
	printf("Nothing has changed yet: %s.\n", lacking);
	if (!options->dry_run)
		printf("The signed change is in the file %s. Each of them runs: pbftctl sign %s -k KEYFILE\n"
		       "Then anybody with a client's key runs: pbftctl submit %s%s\n"
		       "If each signs a copy, give all copies to submit, which combines them.\n",
		       path, path, path, options->new_key ? " --new-key FILE" : "");
	return EXIT_UNSIGNED;
}

bool lacks_signatures(const struct signing *s, char *lacking)
{
	const u32 needed = signatures_needed(s);

	if (needed)
		sprintf(lacking, "%u more of the %u administrators must sign%s", needed,
			s->before->n_admins, newcomer_text(s));
	return needed || lockout_check_signers(&s->ch, &s->proofs, s->before, s->after, lacking);
}

static int conclude(const struct apply *a, struct admin_session *session)
{
	const struct signing *s = &a->s;
	char lacking[PBFT_REFUSAL_MAX];

	if (!wants_json)
		print_steps(stdout, s);
	fflush(stdout);
	if (lacks_signatures(s, lacking))
		return admin_check_steps(session, &s->ch) ?: pass_on(s, lacking, &a->options);
	return admin_carry_out(session, &s->ch, &s->proofs, wants_json ? signing_json(s) : NULL);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char **words = calloc(argc + 1, sizeof(*words));
	struct apply a = {
		.s.cmd = cmd, .keys.max = VALUES_MAX - 1, .options.deadline = now_ns() + ADMIN_TIMEOUT,
	};
	const struct opt opts[] = {
		{ .name = "cluster", .letter = 'c', .value = &a.options.cluster_file },
		{ .name = "key", .letter = 'k', .values = &a.keys },
		{ .name = "new-key", .value = &a.options.new_key },
		{ .name = "dry-run", .flag = &a.options.dry_run },
		TIMEOUT_OPTION(&a.options.deadline),
	};
	struct admin_session *session = NULL;
	int rc;

	if (!words)
		return failed(cmd, "out of memory");
	rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), words, 1, argc) ?:
	     find_cluster_path(cmd, &a.options.cluster_file) ?:
	     find_current(cmd, &a.file, a.options.cluster_file) ?: find_keys(&a) ?:
	     admin_connect(&session, cmd, &a.options) ?: prepare(&a, session, words) ?:
	     conclude(&a, session);
	admin_close(session);
	signing_free(&a.s);
	pbft_cluster_free(&a.file);
	free(words);
	return rc;
}

const struct command cmd_apply = {
	.name = "apply",
	.args = "STEP... [-c CLUSTERFILE] [-k FILE]... [--new-key FILE] [--dry-run] [--timeout SECONDS]",
	.summary = "Change the running cluster, and wait until that takes effect.",
	.help =
	"It prints what will change, signs that and submits it. If more administrators must\n"
	"sign, it writes the signed change to a file instead, and exits with status 4.\n"
	"  -c, --cluster FILE     the cluster file; it is updated in place\n"
	"  -k, --key FILE         a private key, which may be repeated: an administrator's\n"
	"                         signs, and a client's submits; default: admin.key beside\n"
	"                         the cluster file, and the client's key as for members\n"
	"  --new-key FILE         the client's new private key, if the change rotates its key\n"
	"  --dry-run              only print the change and the resulting membership\n"
	"  --timeout SECONDS      exit with status 3 after this time; default 180\n"
	STEPS_HELP,
	.run = run,
};
