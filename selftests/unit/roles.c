// SPDX-License-Identifier: GPL-2.0
#include "../members/fixture.h"
#include "apply/execute.h"
#include "lib/crypto/crypto.h"
#include "roles.h"
#include "store/format.h"

static int add_membership(struct pbft_store *st)
{
	struct pbft_cluster c = *first_file();
	struct pbft_node clients[32] = { 0 };

	for (u32 i = 0; i < ARRAY_SIZE(clients); i++) {
		clients[i].id = 100 + i;
		pbft_pubkey(clients[i].public_key, private_key(100 + i));
	}
	c.clients = clients;
	c.n_clients = ARRAY_SIZE(clients);
	c.cfg.epoch = st->opts.epoch;
	c.open_clients = st->opts.open_clients;
	return pbft_cluster_copy(&st->members.now, &c, st->err, sizeof(st->err));
}

static int set_rules(struct pbft_store *st, const char *text)
{
	pbft_rules_put(st->members.rules);
	st->members.changed = true;
	return pbft_rules_parse(&st->members.rules, text, st->err) ?: pbft_apply_members_save(st);
}

void test_set_rules(struct pbft_store *st, const char *text)
{
	if (pbft_apply_members(st) || (!st->members.now && add_membership(st)) ||
	    set_rules(st, text)) {
		printf("Bail out! cannot set the rules: %s\n", st->err);
		exit(1);
	}
}
