// SPDX-License-Identifier: GPL-2.0
/*
 * pbftctl genconf: generates the keys and the cluster file of a new cluster on one machine. An
 * operator who does not trust one machine with all private keys runs genkey on each machine
 * instead, and writes the file by hand.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cli/output.h"
#include "lib/util/file.h"
#include "new_cluster.h"

struct node_key {
	bool replica;
	u32 id;
	u64 weight;		/* 0 if there is no --weights */
	char endpoint[PBFT_ENDPOINT_TEXT_LEN + 16];
	u8 private_key[32];
	bool written;
};

struct genconf {
	const struct command *cmd;
	const char *replicas, *weights, *dir, *id, *output;
	u64 clients[2];		/* the first and the last id */
	struct values set;	/* the values of --set, which are lines for [Cluster] */
	struct node_key *nodes;
	u32 n_nodes;
	bool has_clients, made_dir, force;
	char *text;		/* the text of the cluster file */
	size_t len;
};

static struct node_key *add_node(struct genconf *g, bool replica, u32 id)
{
	struct node_key *n;

	n = reallocarray(g->nodes, g->n_nodes + 1, sizeof(*n));
	if (!n) {
		failed(g->cmd, "out of memory");
		exit(EXIT_FAILED);
	}
	g->nodes = n;
	n = &g->nodes[g->n_nodes++];
	memset(n, 0, sizeof(*n));
	n->replica = replica;
	n->id = id;
	return n;
}

/* Parse ID=ADDRESS:PORT,... and leave further validation to the cluster file's parser. */
static int parse_replicas(struct genconf *g)
{
	const char *p = g->replicas;

	while (*p) {
		size_t len = strcspn(p, ",");
		const char *eq = memchr(p, '=', len);
		struct node_key *n;
		char id[16] = "";
		u64 v;

		if (eq && eq - p < (long)sizeof(id))
			memcpy(id, p, eq - p);
		if (!eq || parse_value(&v, id, NUMBER(0, PBFT_N_MAX - 1)))
			return usage_error(g->cmd, "--replica %.*s: not ID=ADDRESS:PORT",
					   (int)len, p);
		n = add_node(g, true, v);
		if (len - (eq + 1 - p) >= sizeof(n->endpoint))
			return usage_error(g->cmd, "--replica %.*s: the endpoint is too long",
					   (int)len, p);
		memcpy(n->endpoint, eq + 1, len - (eq + 1 - p));
		p += len;
		if (*p == ',')
			p++;
	}
	return 0;
}

/* Parse one weight for each replica, in the order of --replica. */
static int take_weights(struct genconf *g)
{
	u64 weight[PBFT_N_MAX];
	const int rc = parse_weights(g->cmd, g->weights, weight, g->n_nodes);

	for (u32 i = 0; !rc && i < g->n_nodes; i++)
		g->nodes[i].weight = weight[i];
	return rc;
}

static int make_keys(struct genconf *g)
{
	for (u32 i = 0; i < g->n_nodes; i++) {
		int rc = pbft_genkey(g->nodes[i].private_key);

		if (rc)
			return failed(g->cmd, "cannot get random numbers: %s",
				      strerror(-rc));
	}
	return 0;
}

static int print_nodes(struct genconf *g, FILE *f)
{
	char text[PBFT_KEY_TEXT_LEN + 1];
	u8 public_key[32];

	for (u32 i = 0; i < g->n_nodes; i++) {
		const struct node_key *n = &g->nodes[i];
		int rc = pbft_pubkey(public_key, n->private_key);

		if (rc)
			return failed(g->cmd, "cannot derive a public key: %s",
				      rc == -ENOPKG ? pbft_crypto_missing_text() : strerror(-rc));
		pbft_key_to_text(text, public_key);
		fprintf(f, "\n[%s]\nId = %u\nPublicKey = %s\n",
			n->replica ? "Replica" : "Client", n->id, text);
		if (n->replica)
			fprintf(f, "Endpoint = %s\n", n->endpoint);
		if (n->weight)
			fprintf(f, "Weight = %" PRIu64 "\n", n->weight);
	}
	return 0;
}

/* Generate the file's text, and validate it with the cluster file's parser. */
static int make_text(struct genconf *g)
{
	struct pbft_cluster c;
	u32 replicas = 0;
	u64 id = 0;
	int rc = 0;
	FILE *f;

	f = open_memstream(&g->text, &g->len);
	if (!f)
		return failed(g->cmd, "out of memory");
	fprintf(f, "[Cluster]\n");
	if (g->id) {
		fprintf(f, "Id = %s\n", g->id);
	} else {
		while (!rc && !id)
			if (getrandom(&id, sizeof(id), 0) != sizeof(id))
				rc = failed(g->cmd, "cannot get random numbers: %s",
					    strerror(errno));
		fprintf(f, "Id = 0x%016" PRIx64 "\n", id);
	}
	print_new_settings(f, &g->set);
	if (!rc)
		rc = print_nodes(g, f);
	if ((fclose(f) || !g->text) && !rc)
		rc = failed(g->cmd, "out of memory");
	if (rc)
		return rc;
	for (u32 i = 0; i < g->n_nodes; i++)
		replicas += g->nodes[i].replica;
	if (parse_new_cluster(g->cmd, &c, g->text, &g->set, replicas))
		return EXIT_FAILED;
	pbft_cluster_free(&c);
	return 0;
}

static void key_path(const struct genconf *g, const struct node_key *n,
		     char *path, size_t len)
{
	snprintf(path, len, "%s/%s-%u.key", g->dir,
		 n->replica ? "replica" : "client", n->id);
}

static int write_keys(struct genconf *g)
{
	char path[4096];
	int rc = 0;

	g->made_dir = !mkdir(g->dir, 0700);
	if (!g->made_dir && errno != EEXIST)
		return failed(g->cmd, "%s: %s", g->dir, strerror(errno));
	for (u32 i = 0; i < g->n_nodes && !rc; i++) {
		key_path(g, &g->nodes[i], path, sizeof(path));
		rc = write_key_file(g->cmd, path, g->nodes[i].private_key);
		g->nodes[i].written = !rc;
	}
	return rc ? rc : sync_keys(g->cmd, g->dir);
}

static void remove_keys(const struct genconf *g)
{
	char path[4096];

	for (u32 i = 0; i < g->n_nodes; i++) {
		key_path(g, &g->nodes[i], path, sizeof(path));
		if (g->nodes[i].written)
			unlink(path);
	}
	if (g->made_dir)
		rmdir(g->dir);
}

/* Write the file atomically. An existing file is replaced only with --force. */
static int write_file(const struct genconf *g)
{
	const int flags = PBFT_FILE_SYNC | PBFT_FILE_NO_UMASK | (g->force ? 0 : PBFT_FILE_EXCL);
	const int rc = pbft_file_write(g->output, g->text, g->len, 0644, flags);

	return rc ? failed(g->cmd, "%s: %s", g->output, strerror(-rc)) : 0;
}

static int write_text(const struct genconf *g)
{
	progress_end();
	if (g->output)
		return write_file(g);
	/*
	 * Ignore SIGPIPE, so that we can still remove the new keys if the output is a closed pipe.
	 */
	signal(SIGPIPE, SIG_IGN);
	if (wants_json) {
		struct json_object *o = json_object_new_object();

		put_bytes(o, "cluster_file", g->text, g->len);
		print_json(o);
	} else {
		fwrite(g->text, 1, g->len, stdout);
	}
	/* Do not report a write error here, because finish() does. */
	return pbft_output_end() ? EXIT_FAILED : 0;
}

static int generate(struct genconf *g)
{
	if (g->output && !g->force && !access(g->output, F_OK))
		return failed(g->cmd, "%s: the file already exists; --force replaces it", g->output);
	if (parse_replicas(g) || (g->weights && take_weights(g)))
		return EXIT_USAGE;
	for (u64 id = g->clients[0]; g->has_clients && id <= g->clients[1]; id++)
		add_node(g, false, id);
	progress_begin("making keys");
	if (make_keys(g) || make_text(g))
		return EXIT_FAILED;
	/*
	 * If anything fails, remove the new key files. Leftover files would make the next attempt
	 * fail, because key files are never overwritten.
	 */
	if (!write_keys(g) && !write_text(g))
		return EXIT_OK;
	remove_keys(g);
	return EXIT_FAILED;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	struct genconf g = { .cmd = cmd };
	const struct opt opts[] = {
		{ .name = "replica", .value = &g.replicas },
		{ .name = "weights", .value = &g.weights },
		{ .name = "clients", .parse = parse_client_ids, .to = g.clients, .given = &g.has_clients },
		{ .name = "keys", .value = &g.dir },
		{ .name = "id", .value = &g.id },
		{ .name = "set", .values = &g.set },
		{ .name = "output", .letter = 'o', .value = &g.output },
		{ .name = "force", .flag = &g.force },
	};
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), NULL, 0, 0))
		return EXIT_USAGE;
	if (!g.replicas || !g.dir)
		return usage_error(cmd, "--replica and --keys are needed");
	rc = generate(&g);
	if (g.nodes)
		explicit_bzero(g.nodes, g.n_nodes * sizeof(*g.nodes));
	free(g.nodes);
	free(g.text);
	return rc;
}

const struct command cmd_genconf = {
	.name = "genconf",
	.args = "--replica ID=ADDRESS:PORT,... [--weights W,...] [--clients FIRST-LAST] --keys DIR [--id ID] [--set Key=Value]... [-o FILE] [--force]",
	.summary = "Generate keys and a cluster file for a new cluster.",
	.help =
	"  --replica ID=ADDRESS:PORT,...  every replica and its address or host name\n"
	"  --weights W,...                their weights, in the same order; default: 1\n"
	"  --clients FIRST-LAST           range of client ids; the lowest allowed is 64\n"
	"  --keys DIR       write replica-ID.key and client-ID.key to DIR, with mode 0600;\n"
	"                   existing files are never overwritten\n"
	"  --id ID          the cluster's 64-bit id; default: random\n"
	"  --set Key=Value  add a [Cluster] setting, such as Timeout=500ms; may be repeated\n"
	"  -o, --output FILE  the new cluster file; default: standard output\n"
	"  --force          overwrite an existing cluster file, but never a key\n",
	.run = run,
};
