// SPDX-License-Identifier: GPL-2.0
/*
 * open-book DATABASE: a line for each request in its book, with status and result in hex. With
 * --allowances: the number of refills, and a line for each relay that has brought a request.
 */
#include <err.h>
#include <stdio.h>

#include "apply/open_clients.h"

static void print_allowances(struct pbft_store *st)
{
	struct pbft_open_allowances a;

	if (pbft_store_allowances(st, &a))
		errx(1, "%s", st->err);
	printf("refills %llu\n", (unsigned long long)a.refills);
	for (u32 i = 0; i < PBFT_N_MAX; i++)
		if (a.relay[i].taken)
			printf("relay %u taken %llu base %llu\n", i, (unsigned long long)a.relay[i].taken,
			       (unsigned long long)a.relay[i].base);
}

static void print_requests(struct pbft_store *st)
{
	struct pbft_store_book b;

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
}

int main(int argc, char **argv)
{
	struct pbft_store_opts opts = { .dir = argv[1], .read_only = true, .no_copies = true };
	const bool allowances = argc == 3 && !strcmp(argv[2], "--allowances");
	char why[PBFT_ERR_MAX];
	struct pbft_store *st;

	if (argc != 2 + allowances)
		errx(2, "usage: open-book DATABASE [--allowances]");
	if (pbft_store_open(&st, &opts, why, sizeof(why)))
		errx(1, "%s", why);
	(allowances ? print_allowances : print_requests)(st);
	pbft_store_close(st);
	return 0;
}
