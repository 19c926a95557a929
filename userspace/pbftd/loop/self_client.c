// SPDX-License-Identifier: GPL-2.0
#include "self_client.h"

bool pbft_self_client_poll(struct pbft_self_client *c)
{
	pbft_client_poll(c->session, 0);
	if (!c->failed)
		return false;
	pbft_self_client_close(c);
	return true;
}

void pbft_self_client_close(struct pbft_self_client *c)
{
	pbft_client_close(c->session);
	pbft_cluster_close(c->cluster);
	*c = (struct pbft_self_client){ 0 };
}
