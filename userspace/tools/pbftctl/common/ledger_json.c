// SPDX-License-Identifier: GPL-2.0
/* Fingerprints and restores in JSON. */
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
