// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl init: writes the keys and the cluster file of a new cluster, and the bundles (one key and
 * the cluster file each) with which machines join it.
 */
#include <dirent.h>
#include <inttypes.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/config/setting.h"
#include "lib/util/file.h"
#include "lib/util/hex.h"
#include "store/format.h"
#include "tools/pbftctl/backup/database.h"
#include "tools/pbftctl/config/bundle.h"
#include "tools/pbftctl/config/directory.h"
#include "tools/pbftctl/config/new_cluster.h"

#define FIRST_CLIENT	100
#define SHORT_REVISIONS_END	100000000000000ull

struct init {
	const struct command *cmd;
	const char *dir, *service, *from;
	struct values set;
	struct import_options accepted;
	u64 revision;		/* of --after-revision */
	u32 n;
	struct {
		char endpoint[ENDPOINT_MAX];
		struct new_key key;
	} machine[PBFT_N_MAX];
	struct new_key admin, client;
	struct pbft_snap_info snapshot;
	char *text;		/* the text of the cluster file, as the daemons print it */
	char *file;		/* the same for cluster.conf */
	u64 retain;		/* its setting Retain */
};

/* Say how the data of the service @from gets into a cluster with the service @to. */
static const char *way_to_move(const char *from, const char *to)
{
	if (!strcmp(from, "kv") && !strcmp(to, "mvcc"))
		return "run init without --from, and copy the keys by \"pbft-kv dump >FILE\" on the old cluster and \"pbft-kv load FILE\" on the new one; if the old one is gone, first restore it without --service";
	return "leave out --service, or run init without --from and let a client copy the data";
}

static int read_snapshot(struct init *in)
{
	const char *saved = in->snapshot.service;
	struct pbft_snap_file f;
	char err[PBFT_ERR_MAX];
	int rc = open_snapshot(in->cmd, in->from, &f);

	if (rc)
		return rc;
	demand_decisions(&f, &in->accepted);
	progress_begin("verifying");
	rc = pbft_snap_verify(&f, &in->snapshot, err) ? failed(in->cmd, "%s", err) : 0;
	progress_end();
	close(f.fd);
	if (rc)
		return rc;
	if (!in->service && check_service(saved))
		return usage_error(in->cmd, "the snapshot is of the service %s: name its program by --service exec:/PATH, or its library by --service /PATH.so",
				   saved);
	if (in->service && strcmp(in->service, saved) && !service_file(in->service))
		return usage_error(in->cmd, "the snapshot is of the service %s, not of %s, and a restore converts nothing: %s",
				   saved, in->service, way_to_move(saved, in->service));
	in->service = in->service ?: saved;
	describe_import(stdout, &in->snapshot);
	if (!in->snapshot.members.now && !in->snapshot.etcd.revision)
		print_warning("the snapshot does not list its clients, because the saved cluster had no administrators or had only just begun: register them by pbftctl apply");
	return 0;
}

/*
 * Print the [Client] sections: the clients from the snapshot of --from, if any, with their old ids,
 * and one new client with a higher id.
 */
static void print_clients(const struct init *in, FILE *f)
{
	const struct pbft_cluster *old = in->snapshot.members.now;
	char key[PBFT_KEY_TEXT_LEN + 1];
	u32 next = FIRST_CLIENT;

	for (u32 i = 0; old && i < old->n_clients; i++) {
		const struct pbft_node *client = &old->clients[i];

		if (client->relay || pbft_cluster_member_of_client(old, client->id))
			continue;
		next = max(next, client->id + 1);
		pbft_key_to_text(key, client->public_key);
		if (client->removed)
			continue;
		fprintf(f, "[Client]\nId = %u\nPublicKey = %s\n", client->id, key);
		if (client->name[0])
			fprintf(f, "Name = %s\n", client->name);
	}
	fprintf(f, "[Client]\nId = %u\nPublicKey = %s\n", next, in->client.public_key);
}

static void print_cluster(const struct init *in, FILE *f, u64 id)
{
	const struct pbft_cluster *old = in->snapshot.members.now;
	char text[PBFT_VALUE_TEXT_LEN];

	fprintf(f, "[Cluster]\nId = 0x%016" PRIx64 "\nApprovals = 1\n", id);
	print_new_settings(f, &in->set);
	if (old && old->open_clients && !is_set(&in->set, "OpenClients"))
		fprintf(f, "OpenClients = yes\n");
	if (!strcmp(in->service, "mvcc") && !is_set(&in->set, "Retain"))
		fprintf(f, "Retain = %s\n", old && old->retain ?
			pbft_value_text(text, PBFT_VALUE_RETENTION, old->retain) : DEFAULT_RETAIN);
	fprintf(f, "[Admin]\nId = 1\nSignKey = %s\n", in->admin.sign_key);
	for (u32 i = 0; i < in->n; i++)
		fprintf(f, "[Replica]\nId = %u\nPublicKey = %s\nSignKey = %s\nEndpoint = %s\n", i,
			in->machine[i].key.public_key, in->machine[i].key.sign_key,
			in->machine[i].endpoint);
	print_clients(in, f);
}

/*
 * An etcd that has continued one of our clusters may be ahead of the time. Return the base that makes
 * up for it, without which the revisions would get 16 digits.
 */
static u64 import_lead(u64 revision)
{
	const u64 due = pbft_short_revision(clock_ns(CLOCK_REALTIME)) + PBFT_RESTORE_LEAD;
	const u64 next = revision + PBFT_IMPORT_GAP + 1;

	return next > due && next < SHORT_REVISIONS_END ? next - due : 0;
}

/*
 * Generate the keys and the cluster file. The file is parsed and printed again, which validates it
 * and gives it the same text that the daemons will print.
 */
static int make_cluster(struct init *in)
{
	struct pbft_cluster c;
	char *text = NULL;
	size_t len;
	u64 id = 0;
	FILE *f;
	int rc = make_key(in->cmd, &in->admin) ?: make_key(in->cmd, &in->client);

	for (u32 i = 0; !rc && i < in->n; i++)
		rc = make_key(in->cmd, &in->machine[i].key);
	while (!rc && !id)
		if (getentropy(&id, sizeof(id)))
			rc = failed(in->cmd, "cannot get random numbers: %s", strerror(errno));
	if (rc)
		return rc;
	f = open_memstream(&text, &len);
	if (f)
		print_cluster(in, f, id);
	if (!f || fclose(f) || !text) {
		rc = failed(in->cmd, "out of memory");
	} else if (parse_new_cluster(in->cmd, &c, text, &in->set, in->n)) {
		rc = EXIT_FAILED;
	} else {
		in->text = pbft_cluster_text(&c);
		in->file = new_cluster_text(&c);
		in->retain = c.retain;
		rc = in->text && in->file ? 0 : failed(in->cmd, "out of memory");
		if (!rc && in->revision && strcmp(in->snapshot.service, "mvcc"))
			rc = usage_error(in->cmd, "--after-revision needs --from with a snapshot of the service mvcc");
		if (!rc && mixed_loopback(&c))
			rc = usage_error(in->cmd, "%s: name each machine as the others reach it", mixed_loopback(&c));
		if (!in->revision)
			in->revision = import_lead(in->snapshot.etcd.revision);
		pbft_cluster_free(&c);
	}
	free(text);
	return rc;
}

static const char *in_dir(const struct init *in, const char *name)
{
	static char path[PATH_MAX + NAME_MAX];

	snprintf(path, sizeof(path), "%s/%s", in->dir, name);
	return path;
}

static int write_bundles(const struct init *in)
{
	struct bundle b = { .role = BUNDLE_VOTER, .cluster_text = in->text, .revision = in->revision };
	char name[NAME_MAX];
	int rc = 0;

	strcpy(b.service, in->service);
	if (in->from) {
		pbft_to_hex(b.snapshot, in->snapshot.id.b, PBFT_DIGEST_LEN);
		b.time = clock_ns(CLOCK_REALTIME);
	}
	for (u32 i = 0; !rc && i < in->n; i++) {
		memcpy(b.key, in->machine[i].key.key, sizeof(b.key));
		bundle_name(name, in->machine[i].endpoint);
		rc = bundle_write(in->cmd, &b, in_dir(in, name));
	}
	b.role = BUNDLE_CLIENT;
	b.snapshot[0] = 0;
	b.time = 0;
	b.revision = 0;
	memcpy(b.key, in->client.key, sizeof(b.key));
	rc = rc ?: bundle_write(in->cmd, &b, in_dir(in, CLIENTS_BUNDLE));
	explicit_bzero(b.key, sizeof(b.key));
	return rc;
}

static int write_files(const struct init *in)
{
	int rc = write_key_file(in->cmd, in_dir(in, "admin.key"), in->admin.key) ?:
		 write_key_file(in->cmd, in_dir(in, "client.key"), in->client.key) ?:
		 write_bundles(in);

	if (rc)
		return rc;
	rc = pbft_file_replace(in_dir(in, "cluster.conf"), in->file, strlen(in->file));
	if (rc)
		return failed(in->cmd, "%s cannot be written: %s", in_dir(in, "cluster.conf"),
			      strerror(-rc));
	return sync_keys(in->cmd, in->dir);
}

/* Remove the output directory after a failure. We created it, so all files in it are ours. */
static void remove_files(const struct init *in)
{
	DIR *d = opendir(in->dir);
	struct dirent *e;

	while (d && (e = readdir(d)))
		unlinkat(dirfd(d), e->d_name, 0);
	if (d)
		closedir(d);
	rmdir(in->dir);
}

static void report(const struct init *in)
{
	struct json_object *o, *list;
	char name[NAME_MAX];

	if (wants_json) {
		o = json_object_new_object();
		list = json_object_new_array();
		put_string(o, "directory", in->dir);
		put_json(o, "bundles", list);
		for (u32 i = 0; i < in->n; i++) {
			bundle_name(name, in->machine[i].endpoint);
			json_object_array_add(list, json_object_new_string(in_dir(in, name)));
		}
		print_json(o);
		return;
	}
	printf("Copy each bundle to its machine only, and run there: pbftctl join BUNDLE%s\n",
	       in->from ? " --restore SNAPSHOT" : "");
	for (u32 i = 0; i < in->n; i++) {
		bundle_name(name, in->machine[i].endpoint);
		printf("  %s\n", in_dir(in, name));
	}
	if (service_file(in->service))
		printf("Before that, install the service there as %s.\n", service_file(in->service));
	printf("The cluster begins when all have joined. Then delete the copies of these bundles.\n");
	if (in->from && in->retain && !in->snapshot.etcd.revision)
		printf("It has Retain = %s, also for the history in the snapshot: --set changes that.\n",
		       pbft_value_text(name, PBFT_VALUE_RETENTION, in->retain));
	if (in->revision)
		printf("Each later restore of a snapshot from before now needs --after-revision too.\n");
	if (in->snapshot.members.now)
		printf("Applications keep their keys and roles: give them %s, and restart them.\n",
		       in_dir(in, "cluster.conf"));
	else
		printf("Give each application's machine its own key: pbftctl invite NAME --client\n");
	printf("%s has the operator's key, which may read and write everything.\n",
	       in_dir(in, CLIENTS_BUNDLE));
	printf("Keep %s safe: it controls the cluster.\n", in_dir(in, "admin.key"));
}

static int generate(struct init *in, const char **machines)
{
	int rc = check_service_option(in->cmd, in->service);

	in->dir = in->dir ?: DEFAULT_DIRECTORY;
	for (; !rc && machines[in->n]; in->n++)
		rc = complete_endpoint(in->cmd, in->machine[in->n].endpoint, machines[in->n]);
	rc = rc ?: in->from ? read_snapshot(in) : 0;
	in->service = in->service ?: "mvcc";
	rc = rc ?: make_cluster(in);
	if (rc)
		return rc;
	if (strlen(in->dir) >= PATH_MAX - NAME_MAX)
		return usage_error(in->cmd, "the name of the directory is too long");
	if (mkdir(in->dir, 0700))
		return failed(in->cmd, "%s: %s%s", in->dir, strerror(errno),
			      errno == EEXIST ? "; init needs a new directory: see --output; pbftctl invite and apply change a cluster that exists" : "");
	rc = write_files(in);
	if (rc)
		remove_files(in);
	else
		report(in);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *machines[PBFT_N_MAX + 1] = { 0 };
	struct init in = { .cmd = cmd };
	const struct opt opts[] = {
		{ .name = "output", .letter = 'o', .value = &in.dir },
		{ .name = "service", .value = &in.service },
		{ .name = "set", .values = &in.set },
		{ .name = "from", .value = &in.from },
		{ .name = "after-revision", .number = &in.revision,
		  .range = NUMBER(1, PBFT_ORIGIN_REVISION_MAX) },
		IMPORT_OPTIONS(&in.accepted),
	};
	const int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), machines, 1, PBFT_N_MAX) ?:
		       generate(&in, machines);

	pbft_snap_info_free(&in.snapshot);
	free(in.text);
	free(in.file);
	explicit_bzero(&in, sizeof(in));
	return rc;
}

const struct command cmd_init = {
	.name = "init",
	.args = "MACHINE... [-o DIR] [--service SERVICE] [--set Key=Value]... [--from SNAPSHOT] [--after-revision N] " IMPORT_ARGS,
	.summary = "Create the bundles that machines use to join a new cluster.",
	.help =
	"A MACHINE is a host name or an address, with :PORT unless that is " DEFAULT_PORT ".\n"
	"  -o, --output DIR   a new directory for bundles and keys; default: cluster\n"
	"  --service SERVICE  mvcc, the default; kv, redis, the program exec:/PATH, or the\n"
	"                     library /PATH.so, which each machine has at that path\n"
	"  --set Key=Value    add a [Cluster] setting, such as Timeout=500ms; may be repeated\n"
	"  --from SNAPSHOT    start the cluster with the state and clients of this snapshot,\n"
	"                     which may be one of etcd\n"
	"  --after-revision N with --from: begin above revision N, whatever the clocks say\n"
	"  --without-auth     import an etcd although its authentication is lost\n"
	"  --ignore-alarm     import an etcd although it has the alarm CORRUPT\n",
	.run = run,
};
