// SPDX-License-Identifier: GPL-2.0
/*
 * open-request-table DATABASE: print each entry of the table of open clients' requests, with its
 * status and result in hex. With --quotas, print how often the voters' quotas for such requests
 * were refilled, and each voter's use of its quota.
 */
#include <err.h>
#include <stdio.h>

#include "apply/open_clients.h"

static void print_relay_quotas(struct pbft_store *st)
{
	struct pbft_open_relay_quotas a;

	if (pbft_apply_relay_quotas(st, &a))
		errx(1, "%s", st->err);
	printf("refills %llu\n", (unsigned long long)a.refills);
	for (u32 i = 0; i < PBFT_N_MAX; i++)
		if (a.relay[i].taken)
			printf("relay %u taken %llu base %llu\n", i, (unsigned long long)a.relay[i].taken,
			       (unsigned long long)a.relay[i].base);
}

static void print_requests(struct pbft_store *st)
{
	struct pbft_relayed_table b;

	if (pbft_relayed_table(st, &b))
		errx(1, "%s", st->err);
	for (u64 n = max(b.table.is.first, b.table.is.next - PBFT_OPEN_KEPT); n < b.table.is.next; n++) {
		const u8 *id = b.table.id_at(&b.table, n % PBFT_OPEN_KEPT);
		struct pbft_result res;

		if (pbft_relayed_result(st, n % PBFT_OPEN_KEPT, &res))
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
	struct pbft_store_opts opts = { .dir = argv[1], .read_only = true, .no_snapshots = true };
	const bool relay_quotas = argc == 3 && !strcmp(argv[2], "--quotas");
	char why[PBFT_ERR_MAX];
	struct pbft_store *st;

	if (argc != 2 + relay_quotas)
		errx(2, "usage: open-request-table DATABASE [--quotas]");
	if (pbft_apply_open(&st, &opts, why, sizeof(why)))
		errx(1, "%s", why);
	(relay_quotas ? print_relay_quotas : print_requests)(st);
	pbft_store_close(st);
	return 0;
}
