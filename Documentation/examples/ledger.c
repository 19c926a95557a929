// SPDX-License-Identifier: GPL-2.0
/*
 * An example service that keeps an account for each client. No balance can go below zero, and the
 * client BANK has unlimited funds. "pay CLIENT AMOUNT" returns the sender's remaining balance, and
 * "balance CLIENT" returns the balance of CLIENT.
 */
#include <pbft/service.h>
#include <stdio.h>
#include <stdlib.h>

#define BANK	100
#define MOST	1000000000000000000ll	/* maximum balance of an account */
#define PRINT(buf, ...)	(snprintf(buf, sizeof(buf), __VA_ARGS__), pbft_text(buf))

/* Add @amount to the number that is stored under @key, and return the sum. */
static long long add(struct pbft_op *op, struct pbft_bytes key, long long amount)
{
	struct pbft_bytes value;
	long long sum;
	char text[24];

	pbft_get(op, key, &value);
	sum = atoll(value.data) + amount;
	if (amount)
		pbft_put(op, key, PRINT(text, "%lld", sum));
	return sum;
}

static int execute(struct pbft_op *op, struct pbft_bytes request)
{
	unsigned int from = pbft_client(op), to = 0;
	long long amount = 0, result, count;
	char key[32], value[64], end;
	/* The request is untrusted, so limit the field widths to prevent integer overflow. */
	const int found = sscanf(request.data, "pay %9u %18lld%c", &to, &amount, &end);

	if (found != 2 && sscanf(request.data, "balance %9u%c", &to, &end) != 1)
		return pbft_refuse(op, "pay CLIENT AMOUNT, or balance CLIENT");
	if (found == 2) {
		if (amount <= 0 || add(op, PRINT(key, "%u", to), 0) > MOST - amount)
			return pbft_refuse(op, "this amount cannot be paid");
		if (from != BANK && add(op, PRINT(key, "%u", from), 0) < amount)
			return pbft_refuse(op, "there is not enough");
		add(op, PRINT(key, "%u", from), from == BANK ? 0 : -amount);
		add(op, PRINT(key, "%u", to), amount);
		/* Log the payment. Pad its number, because clients read entries in key order. */
		count = add(op, pbft_text("payments"), 1);
		pbft_put(op, PRINT(key, "log/%012lld", count),
			 PRINT(value, "%u %u %lld", from, to, amount));
	}
	result = add(op, PRINT(key, "%u", found == 2 ? from : to), 0);
	pbft_reply(op, PRINT(value, "%lld", result));
	return 0;
}

const struct pbft_service pbft_service = {
	.size = sizeof(pbft_service), .name = "ledger", .execute = execute,
};
const char pbft_publishes[] = "log/";
