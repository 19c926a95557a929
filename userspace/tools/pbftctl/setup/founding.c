// SPDX-License-Identifier: GPL-2.0
#include <inttypes.h>
#include <sys/random.h>

#include "founding.h"
#include "lib/config/setting.h"
#include "tools/pbftctl/config/bundle.h"
#include "tools/pbftctl/config/new_cluster.h"
#include "tools/pbftctl/members/control.h"

#define FIRST_CLIENT		100
#define SHORT_REVISIONS_END	100000000000000ull

struct voter {
	const struct pbft_card *card;
	const struct pbft_node *machine;
	u64 weight;
};

struct draft {
	struct founding *f;
	FILE *out;
	const struct pbft_card *card[PBFT_ADMINS_MAX];	/* sorted by name */
	struct voter voter[PBFT_N_MAX];			/* in the order of the command line */
	u32 n_voters, last_client;
};

bool founding_keeps_admins(const struct founding *f)
{
	const struct pbft_cluster *old = saved_cluster(&f->saved);

	return !f->card[0]->name[0] && old && old->n_admins > 1;
}

static void print_key(struct draft *d, const char *name, const u8 key[32])
{
	char text[PBFT_KEY_TEXT_LEN + 1];

	pbft_key_to_text(text, key);
	fprintf(d->out, "%s = %s\n", name, text);
}

/* ---- voters ---------------------------------------------------------------------------- */

/* Return the saved cluster's voter that @v stands for: that at its endpoint, or of its owner. */
static const struct pbft_node *predecessor(const struct draft *d, const struct voter *v,
					   const struct pbft_cluster *old)
{
	u32 skip = v->machine - v->card->machine;

	for (const struct pbft_node *n = old->replicas; n < old->replicas + old->n_replicas; n++)
		if (pbft_same_endpoint(n, v->machine))
			return n;
	for (const struct pbft_node *n = old->replicas; n < old->replicas + old->n_replicas; n++)
		if ((!v->card->name[0] || !strcmp(n->name, v->card->name)) && !skip--)
			return n;
	return NULL;
}

static int keep_weights(struct draft *d, const struct pbft_cluster *old)
{
	const struct pbft_voters *was = PBFT_VOTERS(&old->cfg);
	u64 matched = 0;

	for (struct voter *v = d->voter; pbft_weighted(was) && v < d->voter + d->n_voters; v++) {
		const struct pbft_node *n = predecessor(d, v, old);

		if (n) {
			v->weight = was->weight[n->id];
			matched |= BIT_ULL(n->id);
		}
	}
	if (!pbft_weighted(was) || (d->n_voters == was->n && matched == pbft_all_voters(was)))
		return 0;
	return failed(d->f->cmd, "the %u voters of the saved cluster had weights, and it is not clear which machine takes which: give --weights",
		      was->n);
}

static int list_voters(struct draft *d)
{
	const struct founding *f = d->f;
	u64 weight[PBFT_N_MAX];

	for (u32 i = 0; i < f->n_cards; i++) {
		for (u32 j = 0; j < f->card[i]->n_machines; j++) {
			if (d->n_voters == PBFT_N_MAX)
				return failed(f->cmd, "the cards have more than %u machines", PBFT_N_MAX);
			d->voter[d->n_voters++] = (struct voter){ f->card[i], &f->card[i]->machine[j], 1 };
		}
	}
	if (!d->n_voters)
		return failed(f->cmd, "no card has a machine: each organisation that runs a replica names it, as in pbftctl card NAME MACHINE");
	if (!f->weights)
		return saved_cluster(&f->saved) ? keep_weights(d, saved_cluster(&f->saved)) : 0;
	if (parse_weights(f->cmd, f->weights, weight, d->n_voters))
		return EXIT_USAGE;
	for (u32 i = 0; i < d->n_voters; i++)
		d->voter[i].weight = weight[i];
	return 0;
}

static void print_voters(struct draft *d)
{
	char endpoint[PBFT_ENDPOINT_TEXT_LEN];
	u32 id = 0;

	for (u32 i = 0; i < d->f->n_cards; i++) {
		for (const struct voter *v = d->voter; v < d->voter + d->n_voters; v++) {
			if (v->card != d->card[i])
				continue;
			fprintf(d->out, "[Replica]\nId = %u\nEndpoint = %s\nWeight = %" PRIu64 "\n", id++,
				pbft_node_endpoint(endpoint, v->machine), v->weight);
			print_key(d, "PublicKey", v->machine->public_key);
			print_key(d, "SignKey", v->machine->sign_key);
			pbft_print_marked(d->out, "Name", v->card->name);
		}
	}
}

/* ---- administrators -------------------------------------------------------------------- */

static void print_admin(struct draft *d, u32 id, const u8 sign_key[32], const char *name)
{
	fprintf(d->out, "[Admin]\nId = %u\n", id);
	print_key(d, "SignKey", sign_key);
	pbft_print_marked(d->out, "Name", name);
}

static void print_admins(struct draft *d)
{
	const struct pbft_cluster *old = saved_cluster(&d->f->saved);

	if (founding_keeps_admins(d->f))
		for (const struct pbft_node *a = old->admins; a < old->admins + old->n_admins; a++)
			print_admin(d, a->id, a->sign_key, a->name);
	else
		for (u32 i = 0; i < d->f->n_cards; i++)
			print_admin(d, i + 1, d->card[i]->admin, d->card[i]->name);
}

/*
 * If some threshold is such that the faulty organisations can neither reach nor block it, then a
 * majority is. A restore keeps the threshold of several administrators.
 */
static int print_approvals(struct draft *d)
{
	const struct founding *f = d->f;
	const struct pbft_cluster *old = saved_cluster(&f->saved);
	const bool keeps = old && old->n_admins > 1;

	if (is_set(&f->set, "Approvals"))
		return 0;
	if (keeps && !founding_keeps_admins(f) && old->n_admins != f->n_cards)
		return failed(f->cmd, "in the saved cluster %u of %u administrators had to sign, and there are %u cards: decide by --set Approvals=K",
			      old->approvals, old->n_admins, f->n_cards);
	fprintf(d->out, "Approvals = %u\n", keeps ? old->approvals : f->n_cards / 2 + 1);
	return 0;
}

/* ---- clients --------------------------------------------------------------------------- */

static void print_client(struct draft *d, u32 id, const u8 key[32], const char *name, const char *role)
{
	fprintf(d->out, "[Client]\nId = %u\n", id);
	print_key(d, "PublicKey", key);
	pbft_print_marked(d->out, "Name", name);
	pbft_print_marked(d->out, "Role", role);
}

/* Return the card whose client takes the place of the saved cluster's client @id, or NULL. */
static const struct pbft_card *heir_of(const struct draft *d, u32 id)
{
	for (u32 i = 0, named; i < d->f->n_cards; i++)
		if (!pbft_cluster_client_named(saved_cluster(&d->f->saved), d->card[i]->name, &named) &&
		    named == id)
			return d->card[i];
	return NULL;
}

/* A client keeps its id, and the role that it has in the snapshot. Its key may have changed since. */
static void keep_client(struct draft *d, const struct pbft_node *client)
{
	const struct saved *s = &d->f->saved;
	const struct pbft_node *now = pbft_cluster_client(saved_cluster(s), client->id);
	const struct pbft_role *role = pbft_rules_role(s->info.members.rules, client->id);
	const bool rotated = now && memcmp(now->public_key, client->public_key, 32);

	if (!now || now->removed) {
		report_error("warning: %s is left out, because %s shows that it was revoked",
			     label_of("client", client).s, s->later->path);
		return;
	}
	if (rotated)
		report_error("warning: %s has the key that %s shows, and %s", label_of("client", now).s,
			     s->later->path, role ? "keeps its role" :
			     "no rights until \"pbftctl apply assign\" gives it a role, or all");
	print_client(d, now->id, now->public_key, now->name,
		     role ? role->name : rotated ? PBFT_UNDECIDED_ROLE : "");
}

/* With unrestricted keys, any one organisation could overwrite all data, and compact the evidence. */
static void add_client(struct draft *d, const struct pbft_card *card)
{
	const struct saved *s = &d->f->saved;
	const struct pbft_role *role = NULL;
	u32 id;

	if (pbft_cluster_client_named(saved_cluster(s), card->name, &id))
		id = ++d->last_client;
	else
		role = pbft_rules_role(s->info.members.rules, id);
	print_client(d, id, card->client, card->name, role ? role->name : card->name);
	if (card->name[0] && !role && !pbft_rules_have_role(s->info.members.rules, card->name))
		fprintf(d->out, PBFT_MARK "Allow = read *\n" PBFT_MARK "Allow = write /%s/\n", card->name);
}

static void print_clients(struct draft *d)
{
	const struct saved *s = &d->f->saved;
	const struct pbft_cluster *old = s->info.members.now;

	d->last_client = FIRST_CLIENT - 1;
	if (old)
		d->last_client = max(d->last_client, pbft_last_client_id(old));
	if (s->later)
		d->last_client = max(d->last_client, pbft_last_client_id(s->later));
	for (u32 i = 0; old && i < old->n_clients; i++) {
		const struct pbft_node *client = &old->clients[i];

		if (!client->relay && !client->removed && !heir_of(d, client->id) &&
		    !pbft_cluster_member_of_client(old, client->id))
			keep_client(d, client);
	}
	for (u32 i = 0; i < d->f->n_cards; i++)
		add_client(d, d->card[i]);
}

/* ---- the whole file -------------------------------------------------------------------- */

static int print_settings(struct draft *d)
{
	const struct founding *f = d->f;
	const struct pbft_cluster *old = saved_cluster(&f->saved);
	char text[PBFT_VALUE_TEXT_LEN];
	u64 id = 0;

	while (!id)
		if (getentropy(&id, sizeof(id)))
			return failed(f->cmd, "cannot get random numbers: %s", strerror(errno));
	fprintf(d->out, "[Cluster]\nId = 0x%016" PRIx64 "\n", id);
	print_new_settings(d->out, &f->set);
	if (old && old->open_clients && !is_set(&f->set, "OpenClients"))
		fprintf(d->out, "OpenClients = yes\n");
	if (!strcmp(f->service, "mvcc") && !is_set(&f->set, "Retain"))
		fprintf(d->out, "Retain = %s\n", old && old->retain ?
			pbft_value_text(text, PBFT_VALUE_RETENTION, old->retain) : DEFAULT_RETAIN);
	pbft_print_marked(d->out, "Service", f->service);
	return print_approvals(d);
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

static int complete(const struct draft *d, struct pbft_cluster *c)
{
	const struct founding *f = d->f;
	const struct saved *s = &f->saved;

	if (!pbft_cluster_is_founding(c))
		return usage_error(f->cmd, "a new cluster begins with Epoch=1 and Change=0");
	if (f->revision && strcmp(s->info.service, "mvcc"))
		return usage_error(f->cmd, "--after-revision needs --from with a snapshot of the service mvcc");
	if (mixed_loopback(c))
		return usage_error(f->cmd, "%s: name each machine as the others reach it", mixed_loopback(c));
	if (s->path)
		c->restored = (struct pbft_restored){
			.snapshot = s->info.id, .from = pbft_snap_fingerprint(&s->info),
			.confirmed = s->confirmed, .time = clock_ns(CLOCK_REALTIME),
			.revision = f->revision ?: import_lead(s->info.etcd.revision),
			.last_client = d->last_client,
		};
	return pbft_roster_first(c, &c->fingerprint, NULL) ? failed(f->cmd, "out of memory") : 0;
}

static int by_name(const void *a, const void *b)
{
	return strcmp((*(const struct pbft_card *const *)a)->name,
		      (*(const struct pbft_card *const *)b)->name);
}

/* The text is parsed, which validates it. The user gets the text that the daemons will print. */
int founding_compose(struct founding *f, struct pbft_cluster *c)
{
	struct draft d = { .f = f };
	char *text = NULL;
	size_t len;
	int rc = list_voters(&d);

	memcpy(d.card, f->card, sizeof(d.card));
	qsort(d.card, f->n_cards, sizeof(*d.card), by_name);
	d.out = rc ? NULL : open_memstream(&text, &len);
	if (!d.out)
		return rc ?: failed(f->cmd, "out of memory");
	rc = print_settings(&d);
	if (!rc) {
		print_admins(&d);
		print_voters(&d);
		print_clients(&d);
	}
	if (fclose(d.out) || !text)
		rc = rc ?: failed(f->cmd, "out of memory");
	rc = rc ?: parse_new_cluster(f->cmd, c, text, &f->set, d.n_voters) ?: complete(&d, c);
	free(text);
	return rc;
}
