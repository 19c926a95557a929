// SPDX-License-Identifier: GPL-2.0
/* The mark of a restored state is the record that follows the service's name. */
#include "restored.h"
#include "state_record.h"

int pbft_store_restored(struct pbft_store *st, u64 *id)
{
	return pbft_state_get_numbers(st, PBFT_SESSION_SERVICE, 1, sizeof(*id), id, 1);
}

int pbft_store_set_restored(struct pbft_store *st, u64 id)
{
	return pbft_state_put_numbers(st, PBFT_SESSION_SERVICE, 1, &id, 1);
}
