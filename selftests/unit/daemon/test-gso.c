// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the queue that merges datagrams into GSO batches. Splitting each batch as the module does
 * must yield the original datagrams.
 */
#include "pbftd/backend/gso.h"
#include "../tap.h"

#define PEERS	3

static u64 sent[PEERS], received[PEERS];	/* checksums of the sent and received datagrams */
static u32 sends, longest;

static void note(u64 *sum, const u8 *data, u32 len)
{
	*sum = *sum * 31 + len + 1;
	while (len--)
		*sum = *sum * 31 + *data++;
}

static void cut_up(struct pbft_gso_queue *all, u32 peer, const void *data, u32 len, u32 each)
{
	u32 at = 0, count = 0;

	do {
		note(&received[peer], data + at, min(each, len - at));
		at += each;
		count++;
	} while (at < len);
	longest = max(longest, count);
	sends++;
}

static struct pbft_gso_queue gso_queue = { .send = cut_up };

static void add(u32 count, u32 len)
{
	static u8 data[PBFT_GSO_BYTES + 1];

	for (u32 i = 0; i < count * PEERS; i++) {
		data[0]++;
		note(&sent[i % PEERS], data, len);
		pbft_gso_add(&gso_queue, i % PEERS, data, len);
	}
}

int main(void)
{
	static const u32 sizes[] = { 0, 1, 72, 1336, 9000, PBFT_GSO_BYTES, PBFT_GSO_BYTES + 1 };

	gso_queue.open = true;
	add(5, 100);
	ok(!sends, "datagrams of equal size are queued for one GSO batch");
	add(1, 99);
	ok(sends == PEERS, "a shorter datagram ends a GSO batch");
	for (u32 i = 0; i < ARRAY_SIZE(sizes) * ARRAY_SIZE(sizes); i++) {
		add(PBFT_GSO_MAX + 1, sizes[i / ARRAY_SIZE(sizes)]);
		add(2, sizes[i % ARRAY_SIZE(sizes)]);
	}
	add(2, 100);
	pbft_gso_flush(&gso_queue);
	ok(!memcmp(sent, received, sizeof(sent)),
	   "datagrams of any sizes in any order survive GSO batching");
	ok(longest == PBFT_GSO_MAX, "no GSO batch is too long");
	add(1, 100);
	ok(!memcmp(sent, received, sizeof(sent)),
	   "a datagram is sent at once after the queue has been flushed");
	return done_testing();
}
