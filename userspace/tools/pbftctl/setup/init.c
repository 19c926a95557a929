// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl init: writes the founding file of a new cluster, from the cards of its organisations. For
 * machines of one organisation, it also does what pbftctl card and join do before and after that.
 */
#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "founding.h"
#include "lib/config/setting.h"
#include "tools/pbftctl/config/directory.h"
#include "tools/pbftctl/config/new_cluster.h"
#include "tools/pbftctl/config/owner.h"
#include "tools/pbftctl/members/control.h"

#define FOUNDING_FILE	"founding.conf"

struct init {
	struct founding f;
	const char *output;
	struct pbft_cluster cluster;
};

/* Say how the data of the service @from gets into a cluster with the service @to. */
static const char *way_to_move(const char *from, const char *to)
{
	if (!strcmp(from, "kv") && !strcmp(to, "mvcc"))
		return "run init without --from, and copy the keys by \"pbft-kv dump >FILE\" on the old cluster and \"pbft-kv load FILE\" on the new one; if the old one is gone, first restore it without --service";
	return "leave out --service, or run init without --from and let a client copy the data";
}

static int read_snapshot(struct founding *f)
{
	const struct pbft_snap_info *info = &f->saved.info;
	const char *saved = info->service;
	const int rc = saved_read(f->cmd, &f->saved);

	if (rc)
		return rc;
	if (!f->service && check_service(saved))
		return usage_error(f->cmd, "the snapshot is of the service %s: name its program by --service exec:/PATH, or its library by --service /PATH.so",
				   saved);
	if (f->service && strcmp(f->service, saved) && !service_file(f->service))
		return usage_error(f->cmd, "the snapshot is of the service %s, not of %s, and a restore converts nothing: %s",
				   saved, f->service, way_to_move(saved, f->service));
	f->service = f->service ?: saved;
	describe_import(stdout, info);
	if (!info->members.now && !info->etcd.revision)
		print_warning("the snapshot does not list its clients, because the saved cluster had no administrators or had only just begun: register them by pbftctl apply");
	return 0;
}

static int compose_cluster(struct init *in)
{
	struct founding *f = &in->f;
	const int rc = f->saved.path ? read_snapshot(f) : 0;

	f->service = f->service ?: "mvcc";
	return rc ?: founding_compose(f, &in->cluster);
}

/* Say what a restore has done with that which the snapshot's cluster had. */
static void report_restore(const struct init *in)
{
	const struct pbft_cluster *c = &in->cluster, *old = saved_cluster(&in->f.saved);
	char text[PBFT_VALUE_TEXT_LEN];

	if (in->f.saved.path && c->retain && !in->f.saved.info.etcd.revision)
		printf("It has Retain = %s, also for the history in the snapshot: --set changes that.\n",
		       pbft_value_text(text, PBFT_VALUE_RETENTION, c->retain));
	if (c->restored.revision)
		printf("Each later restore of a snapshot from before now needs --after-revision too.\n");
	if (!old)
		return;
	printf("It has Approvals = %u, and %s.\n", c->approvals, founding_keeps_admins(&in->f) ?
	       "the administrators of the saved cluster, who keep their keys" :
	       "new administrators' keys in the place of the old ones");
	if (old->cfg.crash_only && !c->cfg.crash_only)
		printf("It tolerates Byzantine faults: for the saved cluster's model, give --set FaultModel=crash.\n");
	if (!pbft_weighted(PBFT_VOTERS(&c->cfg)))
		return;
	printf("Its voters have the weights");
	for (u32 id = 0; id < c->n_replicas; id++)
		printf("%c%u", id ? ',' : ' ', c->cfg.weight[id] ?: 1);
	printf(": --weights changes that.\n");
}

/* ---- one organisation ------------------------------------------------------------------ */

/* Remove the output directory after a failure. We created it, so all files in it are ours. */
static void remove_files(const char *dir)
{
	DIR *d = opendir(dir);
	struct dirent *e;

	while (d && (e = readdir(d)))
		unlinkat(dirfd(d), e->d_name, 0);
	if (d)
		closedir(d);
	rmdir(dir);
}

static void report_machines(const struct init *in, const struct owner *o)
{
	if (wants_json) {
		print_json(bundles_json(o, &in->cluster, o->waiting));
		return;
	}
	print_bundles(o, &in->cluster, in->f.service, o->waiting);
	printf("The cluster begins when all have joined. Then delete the copies of these bundles.\n");
	report_restore(in);
	if (in->f.saved.info.members.now)
		printf("Applications keep their keys and roles: give them %s, and restart them.\n",
		       pbft_path_in(o->dir, "cluster.conf").s);
	else
		printf("Give each application's machine its own key: pbftctl invite NAME --client\n");
	printf("%s has the operator's key, which may read and write everything.\n",
	       pbft_path_in(o->dir, CLIENTS_BUNDLE).s);
	if (!founding_keeps_admins(&in->f))
		printf("Keep %s safe: it controls the cluster.\n", pbft_path_in(o->dir, "admin.key").s);
}

static int found_alone(struct init *in, struct owner *o, const char *const *machines)
{
	int rc;

	in->f.card[in->f.n_cards++] = &o->card;
	rc = owner_generate(o, machines) ?: compose_cluster(in);
	if (rc)
		return rc;
	if (mkdir(o->dir, 0700))
		return failed(o->cmd, "%s: %s%s", o->dir, strerror(errno),
			      errno == EEXIST ? "; init needs a new directory: see --output; pbftctl invite and apply change a cluster that exists" : "");
	rc = owner_write_keys(o, !founding_keeps_admins(&in->f)) ?:
	     owner_install(o, &in->cluster, in->f.service, o->waiting);
	if (rc)
		remove_files(o->dir);
	else
		report_machines(in, o);
	return rc;
}

static int init_machines(struct init *in, const char *const *machines)
{
	struct owner o = { .cmd = in->f.cmd, .dir = in->output ?: DEFAULT_DIRECTORY };
	const int rc = found_alone(in, &o, machines);

	explicit_bzero(&o, sizeof(o));
	return rc;
}

/* ---- several organisations ------------------------------------------------------------- */

static bool has_key(const struct pbft_card *card, const u8 key[32])
{
	for (const struct pbft_node *m = card->machine; m < card->machine + card->n_machines; m++)
		if (!memcmp(m->public_key, key, 32) || !memcmp(m->sign_key, key, 32))
			return true;
	return !memcmp(card->admin, key, 32) || !memcmp(card->client, key, 32);
}

/* Return what two cards have in common, or NULL. */
static const char *shared_by(const struct pbft_card *a, const struct pbft_card *b)
{
	if (!strcasecmp(a->name, b->name))
		return "name";
	for (const struct pbft_node *m = a->machine; m < a->machine + a->n_machines; m++) {
		for (u32 j = 0; j < b->n_machines; j++)
			if (pbft_same_endpoint(m, &b->machine[j]))
				return "machine";
		if (has_key(b, m->public_key) || has_key(b, m->sign_key))
			return "key";
	}
	return has_key(b, a->admin) || has_key(b, a->client) ? "key" : NULL;
}

static int load_cards(struct founding *f, struct pbft_card *cards, const char *const *paths)
{
	for (u32 i = 0; paths[i]; i++) {
		if (i == PBFT_ADMINS_MAX)
			return usage_error(f->cmd, "a cluster has at most %u administrators, and each card brings one", i);
		if (load_card(f->cmd, &cards[i], paths[i]))
			return EXIT_FAILED;
		for (u32 j = 0; j < i; j++)
			if (shared_by(&cards[i], &cards[j]))
				return failed(f->cmd, "%s and %s have the same %s: give one card of each organisation, and ask them which is theirs",
					      paths[j], paths[i], shared_by(&cards[i], &cards[j]));
		f->card[f->n_cards++] = &cards[i];
	}
	return 0;
}

static int write_founding(const struct init *in)
{
	const char *path = in->output ?: FOUNDING_FILE;
	char *text = new_cluster_text(&in->cluster);
	const int rc = !text ? -ENOMEM :
		       pbft_file_write(path, text, strlen(text), 0644, PBFT_FILE_SYNC | PBFT_FILE_EXCL);

	free(text);
	if (rc)
		return failed(in->f.cmd, "%s cannot be written: %s%s", path, strerror(-rc),
			      rc != -EEXIST ? "" : "; each run of init founds another cluster, so remove that file only if nobody has joined with it, or see --output");
	warn_of_owners(in->f.cmd, &in->cluster);
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_string(o, "file", path);
		put_control(o, &in->cluster);
		print_json(o);
		return 0;
	}
	printf("Wrote %s, which has no secrets: send it to each organisation.\n", path);
	report_restore(in);
	printf("Each reads it by pbftctl check, compares the fingerprint with each of the others, and runs:\n"
	       "  pbftctl join %s --fingerprint FINGERPRINT\n", path);
	return 0;
}

static int init_cards(struct init *in, const char *const *paths)
{
	struct pbft_card *cards = calloc(PBFT_ADMINS_MAX, sizeof(*cards));
	const int rc = !cards ? failed(in->f.cmd, "out of memory") :
		       load_cards(&in->f, cards, paths) ?: compose_cluster(in) ?: write_founding(in);

	free(cards);
	return rc;
}

/* ---- the command ----------------------------------------------------------------------- */

static int check_arguments(const struct founding *f, const char *const *args)
{
	for (const char *const *arg = args; *arg; arg++)
		if (names_card(*arg) != names_card(*args))
			return usage_error(f->cmd, "%s is a card, and %s is not: give only cards or only machines; pbftctl card makes a card for your own machines",
					   names_card(*arg) ? *arg : *args, names_card(*arg) ? *args : *arg);
	if (!f->saved.path && (f->saved.cluster_file || f->saved.unconfirmed))
		return usage_error(f->cmd, "-c and --unconfirmed are about the snapshot of --from");
	return check_service_option(f->cmd, f->service);
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *args[PBFT_N_MAX + 1] = { 0 };
	struct init in = { .f.cmd = cmd };
	struct founding *f = &in.f;
	const struct opt opts[] = {
		{ .name = "output", .letter = 'o', .value = &in.output },
		{ .name = "service", .value = &f->service },
		{ .name = "set", .values = &f->set },
		{ .name = "weights", .value = &f->weights },
		{ .name = "from", .value = &f->saved.path },
		{ .name = "cluster", .letter = 'c', .value = &f->saved.cluster_file },
		{ .name = "unconfirmed", .flag = &f->saved.unconfirmed },
		{ .name = "after-revision", .number = &f->revision,
		  .range = NUMBER(1, PBFT_ORIGIN_REVISION_MAX) },
		IMPORT_OPTIONS(&f->saved.accepted),
	};
	const int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), args, 1, PBFT_N_MAX) ?:
		       check_arguments(f, args) ?:
		       (names_card(args[0]) ? init_cards : init_machines)(&in, args);

	saved_free(&f->saved);
	pbft_cluster_free(&in.cluster);
	return rc;
}

const struct command cmd_init = {
	.name = "init",
	.args = "MACHINE...|CARD... [-o DIR|FILE] [--service SERVICE] [--set Key=Value]... [--weights LIST] [--from SNAPSHOT] [-c CLUSTERFILE] [--unconfirmed] [--after-revision N] " IMPORT_ARGS,
	.summary = "Found a cluster: write its machines' bundles, or combine cards.",
	.help =
	"A MACHINE is a host name or an address, with :PORT unless that is " DEFAULT_PORT ". All keys are\n"
	"then made here. Organisations that do not trust each other each send a CARD from\n"
	"pbftctl card instead, and get a founding file, which has no secrets.\n"
	"  -o, --output DIR   a new directory for bundles and keys; default: cluster; with\n"
	"                     cards, the founding file; default: " FOUNDING_FILE "\n"
	"  --service SERVICE  mvcc, the default; kv, redis, the program exec:/PATH, or the\n"
	"                     library /PATH.so, which each machine has at that path\n"
	"  --set Key=Value    add a [Cluster] setting, such as Timeout=500ms; may be repeated\n"
	"  --weights LIST     the machines' weights in the order given, such as 2,2,1,1,1\n"
	"  --from SNAPSHOT    start the cluster with the state and clients of this snapshot,\n"
	"                     which may be one of etcd\n"
	"  -c, --cluster FILE the saved cluster's file, whose voters must have signed the\n"
	"                     snapshot; default: cluster.old/cluster.conf, or the usual one\n"
	"  --unconfirmed      restore a snapshot that those voters have not signed\n"
	"  --after-revision N with --from: begin above revision N, whatever the clocks say\n"
	"  --without-auth     import an etcd although its authentication is lost\n"
	"  --ignore-alarm     import an etcd although it has the alarm CORRUPT\n",
	.run = run,
};
