// SPDX-License-Identifier: GPL-2.0
/*
 * A service: accounts that cannot go below zero. Each client has one, by its number. Client 100
 * is the bank: it pays out of nothing.
 *
 * pay CLIENT AMOUNT	from the sender's account; the result is what is left there
 * balance CLIENT
 */
#include <pbft/service.h>
#include <stdio.h>
#include <stdlib.h>

#define BANK	100
#define MOST	1000000000000000000ll	/* in an account */

static struct pbft_bytes number(char text[24], long long n)
{
	snprintf(text, 24, "%lld", n);
	return pbft_text(text);
}

static long long balance(struct pbft_op *op, unsigned int client)
{
	struct pbft_bytes value;
	char key[24];

	pbft_get(op, number(key, client), &value);
	return atoll(value.data);
}

/* Entries are followed in the order of their names, so the numbers have a fixed width. */
static void publish(struct pbft_op *op, unsigned int from, unsigned int to, long long amount)
{
	struct pbft_bytes count;
	char name[32], text[64];

	pbft_get(op, pbft_text("payments"), &count);
	snprintf(name, sizeof(name), "log/%012lld", atoll(count.data) + 1);
	pbft_put(op, pbft_text("payments"), number(text, atoll(count.data) + 1));
	snprintf(text, sizeof(text), "%u %u %lld", from, to, amount);
	pbft_put(op, pbft_text(name), pbft_text(text));
}

static int execute(struct pbft_op *op, struct pbft_bytes request)
{
	const unsigned int from = pbft_client(op);
	unsigned int to = 0;
	long long amount = 0;
	char key[24], value[24], end;
	/* Clients send what they like: the widths keep numbers in their types. */
	const int found = sscanf(request.data, "pay %9u %18lld%c", &to, &amount, &end);

	if (found != 2 && sscanf(request.data, "balance %9u%c", &to, &end) != 1)
		return pbft_refuse(op, "pay CLIENT AMOUNT, or balance CLIENT");
	if (found == 2) {
		if (amount <= 0 || balance(op, to) > MOST - amount)
			return pbft_refuse(op, "this amount cannot be paid");
		if (from != BANK && balance(op, from) < amount)
			return pbft_refuse(op, "there is not enough");
		if (from != BANK)
			pbft_put(op, number(key, from), number(value, balance(op, from) - amount));
		pbft_put(op, number(key, to), number(value, balance(op, to) + amount));
		publish(op, from, to, amount);
	}
	pbft_reply(op, number(value, balance(op, found == 2 ? from : to)));
	return 0;
}

const struct pbft_service pbft_service = {
	.size = sizeof(pbft_service), .name = "ledger", .execute = execute, .publishes = "log/",
};
