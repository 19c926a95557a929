// SPDX-License-Identifier: GPL-2.0
/*
 * When a fetched state replaces one that has diverged, pbftd logs which keys differ. Tests that
 * message.
 */
#include <stdio.h>
#include <unistd.h>

#include "../kvstore.h"
#include "../pages.h"
#include "lib/ops/kv.h"
#include "../tap.h"

/* Execute a batch that puts @value under @key, or deletes the key if @value is NULL. */
static void put(struct pbft_store *st, const char *key, const char *value)
{
	struct pbft_log_head head = { .seq = st->head.seq + 1 };
	struct pbft_store_results res = { 0 };
	u8 op[512];
	struct pbft_store_req req = { 100, 1, head.seq, op, 0 };

	req.op_len = value ? pbft_kv_put(op, sizeof(op), key, strlen(key), value, strlen(value)) :
			     pbft_kv_delete(op, sizeof(op), key, strlen(key));
	if (pbft_apply_batch(st, &head, &req, 1, &res))
		diag("%s", st->err);
	pbft_store_results_free(&res);
}

/* Install the state of @theirs in @ours, as after a state transfer. Return the log and the evidence. */
static const char *install(struct pbft_store *ours, struct pbft_store *theirs)
{
	static char log[1024];
	const int err = dup(STDERR_FILENO);
	FILE *f = tmpfile();
	struct pbft_digest root;
	u32 page;
	int rc = pbft_store_checkpoint(ours, &root) ?: pbft_store_checkpoint(theirs, &root);

	for (page = 0; !rc && page < PBFT_TREE_PAGES; page++) {
		const struct pbft_tree_node *want = &theirs->tree.page[page];
		u8 *data;
		u64 len;

		if (pbft_store_has_page(ours, page, want))
			continue;
		rc = test_encode(theirs, &theirs->snapshots[theirs->n_snapshots - 1]->view, page,
				 false, &data, &len);
		if (!rc) {
			rc = pbft_store_stage(ours, page, want, data);
			free(data);
		}
	}
	dup2(fileno(f), STDERR_FILENO);
	rc = rc ?: pbft_store_install(ours, &theirs->tree, &theirs->head);
	dup2(err, STDERR_FILENO);
	close(err);
	rewind(f);
	log[fread(log, 1, sizeof(log) - 1, f)] = 0;
	fclose(f);
	if (strchr(log, '"'))
		return "the log quotes data";
	f = fopen(test_path("ours/evidence"), "r");
	if (f) {
		const size_t at = strlen(log);

		log[at + fread(log + at, 1, sizeof(log) - 1 - at, f)] = 0;
		fclose(f);
		unlink(test_path("ours/evidence"));
	}
	if (rc)
		diag("%s", ours->err);
	return log;
}

int main(void)
{
	struct pbft_store *ours, *theirs;
	const char *log;

	test_begin();
	ours = test_store("ours", 0);
	ours->opts.dir = strdupa(test_path("ours"));
	theirs = test_store("theirs", 1);
	put(ours, "same", "1");
	put(theirs, "same", "1");
	put(ours, "visits", "8");
	put(theirs, "visits", "9");
	log = install(ours, theirs);
	ok(strstr(log, "pbftd: state divergence after batch 2; keys that differ: 1;") &&
	   strstr(log, "key \"visits\" is \"8\" on this replica and \"9\" on the others\n"),
	   "the evidence shows a key whose value differs: %s", log);
	put(ours, "mine", "\x01\"");
	put(theirs, "same", "1");
	log = install(ours, theirs);
	ok(strstr(log, "after batch 3, key \"mine\" is \"\\x01\\x22\" on this replica and missing on the others\n"),
	   "the evidence shows a key that exists only locally: %s", log);
	put(ours, "same", "1");
	put(theirs, "visits", NULL);
	log = install(ours, theirs);
	ok(strstr(log, "key \"visits\" is \"9\" on this replica and missing on the others"),
	   "the evidence shows a key that the peers have deleted: %s", log);
	put(ours, "same", "1");
	put(theirs, "same", "0123456789012345678901234567890123456789012345678901234567890123456789");
	put(ours, "long", "0123456789012345678901234567890123456789a123456789");
	put(theirs, "long", "0123456789012345678901234567890123456789b123456789");
	log = install(ours, theirs);
	ok(strstr(log, "keys that differ: 2;") &&
	   (strstr(log, "key \"long\" is ...\"0123456789a123456789\" on this replica and ...\"0123456789b123456789\" on the others") ||
	    strstr(log, "key \"same\" is \"1\" on this replica and \"0123456789012345678901234567890123456789\"... on the others")),
	   "the log counts several differing keys and shortens long values: %s", log);
	put(ours, "same", "1");
	put(theirs, "visits", "1");
	put(theirs, "visits", "2");
	log = install(ours, theirs);
	ok(!log[0], "nothing is logged for a fetched state of a later batch: %s", log);
	pbft_store_close(ours);
	pbft_store_close(theirs);
	return done_testing();
}
