// SPDX-License-Identifier: GPL-2.0
#include "format.h"
#include "members_record.h"
#include "state_record.h"

#define PIECE_MAX	(PBFT_OP_MAX - PBFT_MEMBERS_HEAD)
#define PIECES_MAX	((PBFT_SESSION_ORIGIN - PBFT_SESSION_ROSTERS) * PBFT_CLIENT_WINDOW)

int pbft_store_put_members(struct pbft_store *st, struct pbft_members *m)
{
	struct pbft_session s = { .session = 1, .next = 1 };
	int err = m->changed ? pbft_members_encode(m) : 0;

	if (err)
		return err == -ENOMEM ? pbft_store_no_memory(st, "the members") :
					pbft_store_damaged(st, "the list of members cannot be read");
	err = pbft_store_drop_replies(st, PBFT_SESSION_MEMBERS);
	for (u32 at = 0; !err && at < m->len; at += PBFT_OP_MAX)
		err = pbft_store_save_reply(st, PBFT_SESSION_MEMBERS, s.next++, PBFT_ST_OK,
					    m->bytes + at, min_t(u32, m->len - at, PBFT_OP_MAX));
	return err ?: pbft_store_save_session(st, PBFT_SESSION_MEMBERS, &s, false);
}

int pbft_store_get_rosters(struct pbft_store *st, u32 number, struct pbft_result *piece)
{
	const int err = number >= PIECES_MAX ? -ENOENT :
			pbft_state_get(st, PBFT_SESSION_ROSTERS + number / PBFT_CLIENT_WINDOW,
				       number % PBFT_CLIENT_WINDOW, 1, PIECE_MAX, piece);

	if (err != -ENOENT)
		return err;
	*piece = (struct pbft_result){ .data = (const u8 *)"" };
	return 0;
}

/* Choose the piece for @len more bytes. If that is the last one, copy it to @text. */
static int find_room(struct pbft_store *st, size_t len, u32 *number, struct buf *text)
{
	struct pbft_result piece, last = {};
	int err;

	for (*number = 0; !(err = pbft_store_get_rosters(st, *number, &piece)) && piece.len; ++*number)
		last = piece;
	if (!err && last.len && last.len + len <= PIECE_MAX) {
		--*number;
		buf_add(text, last.data, last.len);
	}
	return err;
}

int pbft_store_add_roster(struct pbft_store *st, struct buf *link)
{
	struct buf text = {};
	u32 number;
	int err = find_room(st, link->len, &number, &text);

	if (!err && (link->lost || buf_add(&text, link->data, link->len)))
		err = pbft_store_no_memory(st, "a roster");
	/* No verifier reads a chain of that length (PBFT_CHAIN_MAX), but the epochs must go on. */
	if (!err && number < PIECES_MAX)
		err = pbft_state_put(st, PBFT_SESSION_ROSTERS + number / PBFT_CLIENT_WINDOW,
				     number % PBFT_CLIENT_WINDOW, PBFT_ST_OK, text.data, text.len);
	buf_free(&text);
	buf_free(link);
	return err;
}

int pbft_store_found_members(struct pbft_store *st, struct pbft_members *m)
{
	char why[PBFT_REFUSAL_MAX] = "out of memory for the members";
	struct buf roster = {};
	const int err = pbft_members_found(m, &roster, why);

	if (!err)
		return pbft_store_add_roster(st, &roster);
	buf_free(&roster);
	return pbft_store_error(st, err, "%s", why);
}

int pbft_store_found(struct pbft_store *st, const struct pbft_cluster *file)
{
	char why[PBFT_REFUSAL_MAX] = "out of memory for the members";
	struct pbft_members m = {};
	int err = pbft_members_of_file(&m, file, why);

	err = err ? pbft_store_error(st, err, "%s", why) :
		    pbft_store_found_members(st, &m) ?: pbft_store_put_members(st, &m);
	pbft_members_free(&m);
	return err;
}
