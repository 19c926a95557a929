// SPDX-License-Identifier: GPL-2.0
#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "directory.h"
#include "new_cluster.h"
#include "owner.h"

#define CARD_MAX	(1u << 20)	/* bytes, with the message around the card */

static bool has_card_suffix(const char *path)
{
	const char *suffix = strrchr(path, '.');

	return suffix && !strcmp(suffix, CARD_SUFFIX);
}

/* Mail programs rename files. */
bool names_card(const char *path)
{
	bool is_card = has_card_suffix(path);
	struct stat sb;
	size_t len;
	u8 *text;

	if (is_card || stat(path, &sb) || !S_ISREG(sb.st_mode) || pbft_file_read(path, CARD_MAX, &text, &len))
		return is_card;
	is_card = memmem(text, len, PBFT_CARD_MARK, strlen(PBFT_CARD_MARK));
	explicit_bzero(text, len);
	free(text);
	return is_card;
}

int load_card(const struct command *cmd, struct pbft_card *card, const char *path)
{
	char err[PATH_MAX + 256], why[PBFT_REFUSAL_MAX] = "out of memory", *text;
	int rc;

	if (pbft_file_text(path, CARD_MAX, &text, err, sizeof(err)))
		return failed(cmd, "%s; a card is the file that pbftctl card writes", err);
	if (strstr(text, BUNDLE_MARK))
		rc = failed(cmd, "%s is a bundle, which has a private key, and no card", path);
	else
		rc = pbft_card_parse(card, text, why) ? failed(cmd, "%s: %s", path, why) : 0;
	free(text);
	return rc;
}

/* ---- keys ------------------------------------------------------------------------------ */

static int derive(const struct command *cmd, const u8 key[32], u8 *public_key, u8 *sign_key)
{
	const int rc = (public_key ? pbft_pubkey(public_key, key) : 0) ?:
		       (sign_key ? pbft_sign_key(sign_key, key) : 0);

	return !rc ? 0 : failed(cmd, "cannot derive a public key: %s",
				rc == -ENOPKG ? pbft_crypto_missing_text() : strerror(-rc));
}

int derive_keys(const struct command *cmd, struct pbft_node *node, const u8 key[32])
{
	return derive(cmd, key, node->public_key, node->sign_key);
}

int make_key(const struct command *cmd, u8 key[32])
{
	const int rc = pbft_genkey(key);

	return rc ? failed(cmd, "cannot get random numbers: %s", strerror(-rc)) : 0;
}

static int fill_card(struct owner *o)
{
	int rc = derive(o->cmd, o->admin_key, NULL, o->card.admin) ?:
		 derive(o->cmd, o->client_key, o->card.client, NULL);

	for_each_replica(i, o->waiting)
		rc = rc ?: derive_keys(o->cmd, &o->card.machine[i], o->machine_key[i]);
	return rc;
}

static int add_machine(struct owner *o, const char *machine)
{
	const u32 i = o->card.n_machines++;
	char endpoint[ENDPOINT_MAX];
	const char *wrong;

	if (complete_endpoint(o->cmd, endpoint, machine))
		return EXIT_USAGE;
	wrong = pbft_node_set_endpoint(&o->card.machine[i], endpoint);
	if (wrong)
		return failed(o->cmd, "Endpoint %s: %s", endpoint, wrong);
	for (u32 j = 0; j < i; j++)
		if (pbft_same_endpoint(&o->card.machine[j], &o->card.machine[i]))
			return failed(o->cmd, "two replicas have the same Endpoint, %s: name each machine once, or give replicas on one machine different ports",
				      endpoint);
	o->waiting |= BIT_ULL(i);
	return make_key(o->cmd, o->machine_key[i]);
}

int owner_generate(struct owner *o, const char *const *machines)
{
	int rc = make_key(o->cmd, o->admin_key) ?: make_key(o->cmd, o->client_key);

	if (strlen(o->dir) >= PATH_MAX - NAME_MAX)
		return usage_error(o->cmd, "the name of the directory is too long");
	while (!rc && *machines)
		rc = add_machine(o, *machines++);
	return rc ?: fill_card(o);
}

int owner_write_keys(const struct owner *o, bool admin)
{
	return (admin ? write_key_file(o->cmd, pbft_path_in(o->dir, "admin.key").s, o->admin_key) : 0) ?:
	       write_key_file(o->cmd, pbft_path_in(o->dir, "client.key").s, o->client_key);
}

struct pbft_path owner_bundle(const struct owner *o, u32 machine)
{
	char endpoint[PBFT_ENDPOINT_TEXT_LEN], name[NAME_MAX];

	bundle_name(name, pbft_node_endpoint(endpoint, &o->card.machine[machine]));
	return pbft_path_in(o->dir, name);
}

struct pbft_path waiting_key_file(const char *bundle)
{
	struct pbft_path path;

	snprintf(path.s, sizeof(path.s), "%.*s.key", PATH_MAX, bundle);
	return path;
}

static int keep_key(typeof(load_key) *load, const struct command *cmd, const char *path, u8 key[32])
{
	return access(path, F_OK) ? write_key_file(cmd, path, key) : load(cmd, key, (u8[32]) {}, path);
}

int keep_waiting_key(const struct command *cmd, const char *bundle, u8 key[32])
{
	const struct pbft_path path = waiting_key_file(bundle);

	return keep_key(load_key, cmd, path.s, key) ?: sync_keys(cmd, path.s);
}

/* ---- the directory --------------------------------------------------------------------- */

/* Find the card that the directory's administrator or client is on. Leave @card empty if none is. */
static int find_card(const struct owner *o, struct pbft_card *card)
{
	DIR *dir = opendir(o->dir);
	const struct dirent *e;
	bool found = false;
	int rc = 0;

	while (!rc && !found && dir && (e = readdir(dir))) {
		if (!has_card_suffix(e->d_name))
			continue;
		rc = load_card(o->cmd, card, pbft_path_in(o->dir, e->d_name).s);
		found = !memcmp(card->admin, o->card.admin, 32) || !memcmp(card->client, o->card.client, 32);
	}
	if (dir)
		closedir(dir);
	if (!found)
		memset(card, 0, sizeof(*card));
	return rc;
}

static int store_card(struct owner *o, struct buf *text)
{
	char name[NAME_MAX];
	int rc = pbft_card_sign(&o->card, o->admin_key, text);

	sprintf(name, "%s" CARD_SUFFIX, o->card.name);
	rc = rc ?: pbft_file_replace(pbft_path_in(o->dir, name).s, text->data, text->len);
	return rc ? failed(o->cmd, "%s cannot be written: %s", pbft_path_in(o->dir, name).s,
			   strerror(-rc)) : sync_keys(o->cmd, o->dir);
}

int owner_store(struct owner *o, struct buf *text)
{
	const struct pbft_path admin = pbft_path_in(o->dir, "admin.key");
	const struct pbft_path client = pbft_path_in(o->dir, "client.key");
	struct pbft_card old;
	int rc;

	if (mkdir(o->dir, 0700) && errno != EEXIST)
		return failed(o->cmd, "%s: %s", o->dir, strerror(errno));
	if (access(admin.s, F_OK) && !access(client.s, F_OK))
		return failed(o->cmd, "%s has a client's key, but no admin.key, which signs the card: put that back, or name a new directory by -o",
			      o->dir);
	rc = keep_key(load_key, o->cmd, admin.s, o->admin_key) ?:
	     keep_key(load_client_key, o->cmd, client.s, o->client_key) ?: fill_card(o) ?:
	     find_card(o, &old);
	if (!rc && old.name[0] && strcmp(old.name, o->card.name))
		return failed(o->cmd, "%s has the keys of %s: give that name, or a new directory by -o",
			      o->dir, old.name);
	for_each_replica(i, o->waiting)
		rc = rc ?: keep_waiting_key(o->cmd, owner_bundle(o, i).s, o->machine_key[i]);
	return rc ?: fill_card(o) ?: store_card(o, text);
}

/* A machine whose key is in neither file has got its bundle, which was then deleted. */
static int load_machine_key(struct owner *o, u32 i)
{
	const struct pbft_path bundle = owner_bundle(o, i), path = waiting_key_file(bundle.s);
	const bool waits = !access(path.s, F_OK);
	struct pbft_node derived;
	struct bundle b = {};
	int rc;

	if (!waits && access(bundle.s, F_OK))
		return 0;
	rc = waits ? load_key(o->cmd, b.key, derived.public_key, path.s) :
		     bundle_read(o->cmd, &b, bundle.s) ?: derive_keys(o->cmd, &derived, b.key);
	if (!rc && !memcmp(derived.public_key, o->card.machine[i].public_key, 32)) {
		memcpy(o->machine_key[i], b.key, sizeof(b.key));
		*(waits ? &o->waiting : &o->bundled) |= BIT_ULL(i);
	} else if (!rc && waits) {
		rc = failed(o->cmd, "%s is not the key that the card has for that machine", path.s);
	}
	bundle_free(&b);
	return rc;
}

int owner_load(struct owner *o)
{
	const struct pbft_path admin = pbft_path_in(o->dir, "admin.key");
	const struct pbft_path client = pbft_path_in(o->dir, "client.key");
	const bool has_admin = !access(admin.s, F_OK);	/* it may be kept offline */
	struct pbft_card card = {};
	int rc = 0;

	if (!access(client.s, F_OK))
		rc = load_client_key(o->cmd, o->client_key, o->card.client, client.s) ?:
		     (has_admin ? load_key(o->cmd, o->admin_key, (u8[32]) {}, admin.s) ?: fill_card(o) : 0) ?:
		     find_card(o, &card);
	if (!rc && !card.name[0])
		return failed(o->cmd, "%s has no card with its keys: run this where pbftctl card has written that directory, or name it by --dir",
			      o->dir);
	memcpy(card.client, o->card.client, sizeof(card.client));
	if (has_admin)
		memcpy(card.admin, o->card.admin, sizeof(card.admin));
	o->card = card;
	for (u32 i = 0; !rc && i < card.n_machines; i++)
		rc = load_machine_key(o, i);
	return rc;
}

static int write_bundles(const struct owner *o, const struct pbft_cluster *c, struct bundle *b,
			 u64 machines)
{
	int rc;

	b->role = BUNDLE_CLIENT;
	memcpy(b->key, o->client_key, sizeof(b->key));
	rc = bundle_write(o->cmd, b, pbft_path_in(o->dir, CLIENTS_BUNDLE).s);
	for_each_replica(i, machines) {
		const struct pbft_node *node = pbft_cluster_member(c, o->card.machine[i].sign_key);
		const struct pbft_restored none = {}, *start = &none;

		b->role = pbft_cluster_is_founding(c) && node->id < c->n_replicas ? BUNDLE_VOTER :
										   BUNDLE_STANDBY;
		if (b->role == BUNDLE_VOTER)
			start = &c->restored;
		strcpy(b->snapshot, pbft_digest_is_set(&start->snapshot) ?
		       pbft_digest_text(&start->snapshot).s : "");
		b->time = start->time;
		b->revision = start->revision;
		memcpy(b->key, o->machine_key[i], sizeof(b->key));
		rc = rc ?: bundle_write(o->cmd, b, owner_bundle(o, i).s);
	}
	return rc;
}

int owner_install(const struct owner *o, const struct pbft_cluster *c, const char *service,
		  u64 machines)
{
	const struct pbft_path conf = pbft_path_in(o->dir, "cluster.conf");
	char *text = pbft_cluster_text(c), *file = new_cluster_text(c);
	struct bundle b = { .cluster_text = text };
	int rc, err;

	strcpy(b.service, service);
	rc = text && file ? write_bundles(o, c, &b, machines) : failed(o->cmd, "out of memory");
	explicit_bzero(b.key, sizeof(b.key));
	err = rc ? 0 : access(conf.s, F_OK) ? pbft_file_replace(conf.s, file, strlen(file)) :
					      pbft_cluster_update(c, conf.s);
	if (err < 0)
		rc = failed(o->cmd, "%s cannot be written: %s", conf.s, strerror(-err));
	rc = rc ?: sync_keys(o->cmd, o->dir);
	for_each_replica(i, rc ? 0 : machines)
		unlink(waiting_key_file(owner_bundle(o, i).s).s);
	free(text);
	free(file);
	return rc;
}

void print_bundles(const struct owner *o, const struct pbft_cluster *c, const char *service,
		   u64 machines)
{
	const bool restores = pbft_cluster_is_founding(c) && pbft_digest_is_set(&c->restored.snapshot);

	if (!machines)
		return;
	printf("Copy each bundle to its machine only, and run there: pbftctl join BUNDLE%s\n",
	       restores ? " --restore SNAPSHOT" : "");
	for_each_replica(i, machines)
		printf("  %s\n", owner_bundle(o, i).s);
	if (service_file(service))
		printf("Before that, install the service there as %s.\n", service_file(service));
}

struct json_object *bundles_json(const struct owner *o, const struct pbft_cluster *c, u64 machines)
{
	struct json_object *json = json_object_new_object(), *list = json_object_new_array();

	put_string(json, "directory", o->dir);
	put_json(json, "bundles", list);
	put_digest(json, "fingerprint", &c->fingerprint);
	for_each_replica(i, machines)
		json_object_array_add(list, json_object_new_string(owner_bundle(o, i).s));
	return json;
}
