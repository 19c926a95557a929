// SPDX-License-Identifier: GPL-2.0
/* Fingerprints, restores and signers, in text and in JSON. */
#include "pbftctl.h"

void put_digest(struct json_object *o, const char *key, const struct pbft_digest *d)
{
	put_string(o, key, pbft_digest_is_set(d) ? pbft_digest_text(d).s : "");
}

void put_restored(struct json_object *o, const struct pbft_restored *r)
{
	struct json_object *restored;

	if (!pbft_digest_is_set(&r->snapshot))
		return;
	restored = json_object_new_object();
	put_digest(restored, "snapshot", &r->snapshot);
	put_digest(restored, "fingerprint", &r->from);
	put_bool(restored, "confirmed", r->confirmed);
	put_json(o, "restored", restored);
}

void print_signers(FILE *f, const struct pbft_signers *s)
{
	const struct pbft_roster *r = &s->roster;
	const char *comma = "";

	fprintf(f, "signed   in epoch %u by", r->epoch);
	for_each_replica(id, s->set) {
		fprintf(f, r->voter[id].owner[0] ? "%s voter %u (%s)" : "%s voter %u", comma, id,
			r->voter[id].owner);
		comma = ",";
	}
	fprintf(f, ", with %u of %u votes\nledger   %s\n", pbft_roster_weight(r, s->set),
		pbft_roster_weight(r, pbft_roster_all(r)), pbft_digest_text(&s->fingerprint).s);
	if (pbft_digest_is_set(&s->restored.snapshot))
		fprintf(f, "restored from the %s snapshot %s of the ledger %s\n",
			s->restored.confirmed ? "signed" : "UNCONFIRMED",
			pbft_digest_text(&s->restored.snapshot).s, pbft_digest_text(&s->restored.from).s);
	if (r->crash_only)
		fprintf(f, "The signers trust each other (FaultModel = crash), so one intruder could have made them sign.\n");
}

void put_signers(struct json_object *o, const struct pbft_signers *s)
{
	struct json_object *signers = json_object_new_object(), *list = json_object_new_array();
	const struct pbft_roster *r = &s->roster;

	for_each_replica(id, s->set) {
		struct json_object *voter = json_object_new_object();

		put_u64(voter, "id", id);
		put_u64(voter, "weight", r->voter[id].weight);
		put_string(voter, "owner", r->voter[id].owner);
		json_object_array_add(list, voter);
	}
	put_u64(signers, "epoch", r->epoch);
	put_json(signers, "voters", list);
	put_u64(signers, "quorum", r->quorum);
	put_bool(signers, "crash_only", r->crash_only);
	put_json(o, "signed", signers);
	put_digest(o, "fingerprint", &s->fingerprint);
	put_restored(o, &s->restored);
}
