// SPDX-License-Identifier: GPL-2.0
/* open-book DATABASE: a line for each request in its book, with status and result in hex. */
#include <err.h>
#include <stdio.h>

#include "pbftd/store_open.h"

int main(int argc, char **argv)
{
	struct pbft_store_opts opts = { .dir = argv[1], .read_only = true, .no_copies = true };
	char why[PBFT_ERR_MAX];
	struct pbft_store_book b;
	struct pbft_store *st;

	if (argc != 2)
		errx(2, "usage: open-book DATABASE");
	if (pbft_store_open(&st, &opts, why, sizeof(why)))
		errx(1, "%s", why);
	if (pbft_store_book(st, &b))
		errx(1, "%s", st->err);
	for (u64 n = max(b.book.is.first, b.book.is.next - PBFT_OPEN_KEPT); n < b.book.is.next; n++) {
		const u8 *id = b.book.id_at(&b.book, n % PBFT_OPEN_KEPT);
		struct pbft_result res;

		if (pbft_store_open_result(st, n % PBFT_OPEN_KEPT, &res))
			errx(1, "%s", st->err);
		printf("%llu id %02x%02x%02x%02x status %u result ", (unsigned long long)n, id[0], id[1], id[2],
		       id[3], res.status);
		for (u32 i = 0; i < res.len; i++)
			printf("%02x", ((const u8 *)res.data)[i]);
		putchar('\n');
	}
	pbft_store_close(st);
	return 0;
}
