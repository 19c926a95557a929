// SPDX-License-Identifier: GPL-2.0
#include "lib/crypto/crypto.h"
#include "fixture.h"

struct pbft_members_op next_op;
u32 next_op_len;

const u8 *private_key(u32 number)
{
	static struct pbft_digest key;
	const __le32 seed = cpu_to_le32(number);

	key = pbft_hash_labelled("test", &seed, sizeof(seed));
	return key.b;
}

static const char *text_of(int (*derive)(u8 *out, const u8 *key), u32 number)
{
	static char text[PBFT_KEY_TEXT_LEN + 1];
	u8 key[32];

	derive(key, private_key(number));
	pbft_key_to_text(text, key);
	return text;
}

const char *public_text(u32 number)
{
	return text_of(pbft_pubkey, number);
}

const struct pbft_cluster *first_file(void)
{
	static struct pbft_cluster *c;
	char text[4096], *at = text;

	if (c)
		return c;
	at += sprintf(at, "[Cluster]\nId=0x1234\nWindow=32\nCheckpointInterval=8\nVoters=4\nApprovals=2\n");
	for (u32 id = 0; id < 6; id++) {
		at += sprintf(at, "[Replica]\nId=%u\nEndpoint=127.0.0.1:%u\nPublicKey=%s\n", id, 7000 + id,
			      public_text(id));
		at += sprintf(at, "SignKey=%s\n", text_of(pbft_sign_key, id));
	}
	for (u32 id = 1; id <= 3; id++)
		at += sprintf(at, "[Admin]\nId=%u\nSignKey=%s\n", id, text_of(pbft_sign_key, ADMIN_KEY(id)));
	for (u32 id = 100; id <= 101; id++)
		at += sprintf(at, "[Client]\nId=%u\nPublicKey=%s\n", id, public_text(id));
	if (pbft_cluster_open_text(&c, "", text, NULL, 0))
		abort();
	return c;
}

void sign_all(struct pbft_cert *s, u64 voters)
{
	for (; voters; voters &= voters - 1)
		pbft_cert_sign(s, __ffs64(voters), private_key(__ffs64(voters)));
}

void make_bootstrap(const struct pbft_cluster *file, u64 voters)
{
	struct pbft_cert *s = pbft_bootstrap_cert(file);

	sign_all(s, voters);
	next_op_len = pbft_members_op(&next_op, PBFT_MEMBERS_BOOTSTRAP, s, le32_to_cpu(s->len));
	free(s);
}

void make_change(const struct pbft_cluster *c, const char *steps, const char *admins)
{
	char why[PBFT_REFUSAL_MAX], *text;
	struct pbft_change ch;

	if (asprintf(&text, "cluster %llu epoch %u change %u %s", (unsigned long long)c->cfg.cluster,
		     c->cfg.epoch, c->change + 1, steps) < 0)
		abort();
	if (!pbft_change_parse(&ch, text, strlen(text), why)) {
		for (ch.n_signed = 0; *admins; admins++) {
			ch.signature[ch.n_signed].admin = *admins - '0';
			pbft_sign(ch.signature[ch.n_signed++].b, private_key(ADMIN_KEY(*admins - '0')), &ch.digest);
		}
		free(text);
		text = pbft_change_text(&ch);
	}
	next_op_len = pbft_members_op(&next_op, PBFT_MEMBERS_CHANGE, text,
				      min(strlen(text), sizeof(next_op.body)));
	pbft_change_free(&ch);
	free(text);
}

void make_ready(const struct pbft_members *m, u32 id, u32 number, const u8 *public_key)
{
	struct pbft_members_ready r = { .since = cpu_to_le64(m->is.next.since), .serial = cpu_to_le32(id + 1) };
	struct pbft_digest d;

	pbft_pubkey(r.public_key, private_key(number));
	pbft_sign_key(r.sign_key, private_key(number));
	if (public_key)
		memcpy(r.public_key, public_key, sizeof(r.public_key));
	d = pbft_ready_digest(&r);
	pbft_sign(r.proof, private_key(number), &d);
	next_op_len = pbft_members_op(&next_op, PBFT_MEMBERS_READY, &r, sizeof(r));
}

void make_missing(u32 epoch, u64 voters)
{
	const struct pbft_members_missing w = { cpu_to_le32(epoch), cpu_to_le64(voters) };

	next_op_len = pbft_members_op(&next_op, PBFT_MEMBERS_MISSING, &w, sizeof(w));
}
