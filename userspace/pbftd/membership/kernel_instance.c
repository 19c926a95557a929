// SPDX-License-Identifier: GPL-2.0
/* Configures, starts and stops the kernel instance for pbftd -i -c -k, as pbftctl would. */
#include <unistd.h>

#include "lib/journal/file.h"
#include "pbftd/config/node_config.h"

static int refused(struct pbft_node_config *p, struct pbft_nl *nl, int rc)
{
	if (rc)
		snprintf(p->err, sizeof(p->err), "instance %s: %s", p->o->instance, pbft_nl_error(nl));
	return rc;
}

/*
 * Get the instance's *@state, which is DOWN if the instance does not exist. Fail if it is running
 * for another cluster.
 */
static int get_state(struct pbft_node_config *p, struct pbft_nl *nl, u32 *state)
{
	struct pbft_nl_instance *in = NULL;
	int rc = pbft_nl_get(nl, p->o->instance, &in);

	*state = in ? in->st.state : PBFT_STATE_DOWN;
	rc = refused(p, nl, rc == -ENOENT ? 0 : rc);
	if (*state != PBFT_STATE_DOWN && in->cluster.cfg.cluster != p->cluster->cfg.cluster) {
		snprintf(p->err, sizeof(p->err), "instance %s is up, and belongs to another cluster", p->o->instance);
		rc = -ESTALE;
	}
	pbft_nl_instance_free(in);
	return rc;
}

static int bring_up(struct pbft_node_config *p, struct pbft_nl *nl)
{
	const struct pbft_user_opts *u = &p->o->user;
	struct pbft_nl_up how = { .genesis = u->genesis, .journal_mode = PBFT_JOURNAL_NONE };
	enum pbft_journal_prior was;
	int rc;

	if (!u->journal)
		return refused(p, nl, pbft_nl_up(nl, p->o->instance, &how));
	how.journal_mode = u->journal_mode;
	how.journal_fd = pbft_journal_file_open_for(u->journal, &p->cluster->cfg, u->journal_size, &was,
						    p->err, sizeof(p->err));
	if (how.journal_fd < 0)
		return how.journal_fd;
	rc = refused(p, nl, pbft_nl_up(nl, p->o->instance, &how));
	close(how.journal_fd);
	if (rc)
		pbft_journal_file_undo(u->journal, was);
	return rc;
}

int pbft_instance_up(struct pbft_node_config *p)
{
	const struct pbft_nl_setup setup = {
		.cluster = p->cluster, .self = p->o->user.self, .private_key = p->key,
		.service = PBFT_SERVICE_DAEMON, .listen = p->listen.ss_family ? &p->listen : NULL,
	};
	struct pbft_nl *nl;
	u32 state;
	int rc = pbft_nl_open(&nl, p->err, sizeof(p->err));

	if (rc)
		return rc;
	rc = get_state(p, nl, &state) ?: refused(p, nl, pbft_nl_set(nl, p->o->instance, &setup));
	/* A running instance has a fixed number of client slots, so restart it to add more. */
	if (rc == -ENOSPC && state == PBFT_STATE_UP && pbft_has_admins(p)) {
		rc = refused(p, nl,
			     pbft_nl_down(nl, p->o->instance) ?:
				     pbft_nl_set(nl, p->o->instance, &setup));
		state = PBFT_STATE_DOWN;
	}
	if (!rc && state == PBFT_STATE_DOWN)
		rc = bring_up(p, nl);
	pbft_nl_close(nl);
	return rc;
}

int pbft_instance_probe(struct pbft_node_config *p, const struct pbft_cluster *next)
{
	const struct pbft_node *then = pbft_cluster_serial(next, p->self->serial);
	const bool rekeyed = memcmp(then->sign_key, p->sign_key, sizeof(p->sign_key));
	const struct pbft_nl_setup setup = {
		.cluster = next, .self = then->id, .private_key = rekeyed ? p->next_key : p->key,
		.service = PBFT_SERVICE_DAEMON,
	};
	char name[PBFT_NAME_MAX + 1];
	struct pbft_nl *nl;
	int rc;

	if (!p->o->instance || then->id >= next->n_replicas)
		return 0;
	rc = pbft_nl_open(&nl, p->err, sizeof(p->err));
	if (rc)
		return rc;
	snprintf(name, sizeof(name), "trial-%d", (int)getpid());
	rc = refused(p, nl, pbft_nl_set(nl, name, &setup) ?: pbft_nl_del(nl, name));
	pbft_nl_close(nl);
	return rc;
}

int pbft_instance_down(struct pbft_node_config *p, bool gone)
{
	struct pbft_nl *nl;
	u32 state;
	int rc;

	if (!p->o->instance)
		return 0;
	rc = pbft_nl_open(&nl, p->err, sizeof(p->err));
	if (rc)
		return rc;
	rc = get_state(p, nl, &state);
	if (!rc && state != PBFT_STATE_DOWN)
		rc = refused(p, nl, pbft_nl_down(nl, p->o->instance));
	if (!rc && gone)
		rc = refused(p, nl, pbft_nl_del(nl, p->o->instance));
	pbft_nl_close(nl);
	return rc == -ENOENT ? 0 : rc;
}
