// SPDX-License-Identifier: GPL-2.0
/* Error messages for operations that end without a result. */
#include <errno.h>
#include <stdio.h>

#include "client_priv.h"
#include "lib/config/faults_text.h"
#include "lib/config/resolve.h"
#include "lib/crypto/algorithms.h"
#include "lib/health/query.h"

const char *pbft_client_strerror(int err)
{
	switch (err) {
	case -ENOENT:
		return "this client is not in the cluster file";
	case -EEXIST:
		return "this transport already has a client with this id";
	case -EKEYREJECTED:
		return "the private key is not this client's, or a replica's public key is not a Curve25519 key";
	case -EPROTONOSUPPORT:
		return "this library does not support the cluster's MAC, only " PBFT_MAC_NAMES;
	case -ENOPKG:
		return pbft_crypto_missing_text();
	case -EDESTADDRREQ:
		return "a replica in the cluster file has no endpoint";
	case -ETIMEDOUT:
		return "no answer from the cluster in time; the operation may still execute";
	case -ESTALE:
		return "the cluster knows a newer session of this client: another program runs as the same client";
	case -ENODATA:
		return "the operation has executed, but the replicas have dropped its result, because it was too old or the clients of this key had too many large results; or the path loses datagrams of that size, and needs a lower Mtu";
	case -ENOTUNIQ:
		return "the operation has executed, but the replicas' results differ: the service is not deterministic";
	case -EUSERS:
		return "128 clients use this key already, which is the limit";
	case -ECANCELED:
		return "canceled; the operation may still execute";
	case -EMSGSIZE:
		return "the operation is larger than a request may be";
	default:
		return strerror(-err);
	}
}

u64 pbft_client_silent(const struct pbft_client *c)
{
	return c ? pbft_channel_silent(&c->channel, now_ns()) : 0;
}

bool pbft_client_ignored(const struct pbft_client *c)
{
	const u64 all = c ? pbft_all_voters(&c->accept.voters) : 0;

	return c && pbft_client_silent(c) == all && !c->transport->port.other_encrypt &&
	       pbft_is_quorum(&c->accept.voters, c->transport->sessions.reached & all);
}

static void explain_timeout(const struct pbft_client *c, FILE *f)
{
	u64 silent = pbft_client_silent(c);
	u32 heard = c->channel.n - hweight64(silent);
	char names[PBFT_REPLICAS_TEXT_LEN];

	fputs("no answer in time", f);
	if (pbft_is_quorum(&c->accept.voters, pbft_all_voters(&c->accept.voters) & ~silent)) {
		fprintf(f, ", though %u of %u replicas are reachable", heard, c->channel.n);
	} else {
		fputs(": no messages from ", f);
		if (heard)
			fputs(pbft_replicas_to_text(names, silent), f);
		else
			fprintf(f, "any of the %u replicas", c->channel.n);
		fprintf(f, "; %s", NEEDED(&c->accept.voters));
	}
	for_each_replica(id, silent) {
		const struct pbft_node *node = &c->channel.cluster->replicas[id];
		const char *why = pbft_node_unresolved(node);

		if (why) {
			fprintf(f, "; cannot resolve %s: %s", node->host, why);
			break;
		}
	}
	if (c->transport->port.other_encrypt & pbft_client_silent(c))
		fprintf(f, "; this client has Encrypt = %s, unlike %s: all nodes must have the same setting",
			c->channel.cluster->encrypt ? "yes" : "no",
			REPLICAS(c->transport->port.other_encrypt & pbft_client_silent(c)));
	fputs("; the operation may still execute", f);
	pbft_session_diagnose(&c->session, f, now_ns());
	if (pbft_crypto_incomplete())
		fprintf(f, "; %s", pbft_crypto_missing_text());
}

const char *pbft_client_explain(struct pbft_client *c, int err)
{
	FILE *f;

	if (c && err == -ESTALE && !port_is_ours(&c->transport->port))
		return "this client belongs to the process that opened it before fork(), and no other client id is available for this process";
	if (c && err == -ESTALE && c->transport->generation && !c->queue.stale)
		return "the operation, watch or lock is from before fork(), and belongs to the parent process";
	if (c && err == -ENOTUNIQ && c->flow.differing) {
		snprintf(c->explained, sizeof(c->explained), "the operation has executed, but the results of %s differ: the service is not deterministic",
			 REPLICAS(c->flow.differing));
		return c->explained;
	}
	if (!c || err != -ETIMEDOUT)
		return pbft_client_strerror(err);
	f = fmemopen(c->explained, sizeof(c->explained) - 1, "w");
	if (!f)
		return pbft_client_strerror(err);
	explain_timeout(c, f);
	fclose(f);
	return c->explained;
}
