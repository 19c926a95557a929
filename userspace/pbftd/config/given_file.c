// SPDX-License-Identifier: GPL-2.0
/* Warns the operator when the cluster file given by -c is not the one that the daemon uses. */
#include "lib/log/log.h"
#include "node_config.h"

/* Return the first line of @text that differs from @other, or NULL if the texts are equal. */
static const char *first_difference(const char *text, const char *other)
{
	const char *line = text;

	for (; *text == *other; text++, other++) {
		if (!*text)
			return NULL;
		if (*text == '\n')
			line = text + 1;
	}
	return line;
}

/*
 * Return @c as text, for comparing cluster files. Leave out revoked clients, because they are
 * eventually dropped from the agreed file, and that must not count as a difference. Nor must
 * what an upgrade or a restore by hand adds.
 */
static char *text_without_revoked(const struct pbft_cluster *c)
{
	struct pbft_cluster *copy;
	u32 kept = 0;
	char *text;

	if (pbft_cluster_copy(&copy, c, NULL, 0))
		return NULL;
	for (u32 i = 0; i < copy->n_clients; i++)
		if (!copy->clients[i].removed)
			copy->clients[kept++] = copy->clients[i];
	copy->n_clients = kept;
	copy->fingerprint = (struct pbft_digest){};
	copy->restored = (struct pbft_restored){};
	text = pbft_cluster_text(copy);
	pbft_cluster_close(copy);
	return text;
}

static void warn_if_edited(const struct pbft_node_config *p, const struct pbft_cluster *given)
{
	char *text = text_without_revoked(given), *own = text_without_revoked(p->cluster);
	const char *line = text && own ? first_difference(text, own) : NULL;

	if (line)
		pbft_log(LOG_WARNING, "%s was edited (first changed line: \"%.*s\"), but edits have no effect: the daemon uses its own copy, %s/cluster.conf, which only \"pbftctl apply\" modifies",
			 p->o->user.cluster_path, (int)strcspn(line, "\n"), line, p->dir);
	free(text);
	free(own);
}

static bool same_change(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	return a->cfg.cluster == b->cfg.cluster && a->cfg.epoch == b->cfg.epoch &&
	       a->change == b->change;
}

bool pbft_given_file_is_edited(const struct pbft_node_config *p, const struct pbft_cluster *given)
{
	char *text = text_without_revoked(given), *own = text_without_revoked(p->cluster);
	const bool edited = given->cfg.cluster != p->cluster->cfg.cluster ||
			    (same_change(given, p->cluster) && text && own && strcmp(text, own));

	free(text);
	free(own);
	return edited;
}

void pbft_given_file_check(const struct pbft_node_config *p)
{
	const char *path = p->o->user.cluster_path;
	const struct pbft_cluster *own = p->cluster;
	struct pbft_cluster *given;
	struct stat sb;

	if (!p->own || stat(path, &sb) || !S_ISREG(sb.st_mode) ||
	    pbft_cluster_open(&given, path, NULL, 0))
		return;
	if (same_change(given, own))
		warn_if_edited(p, given);
	else if (given->cfg.epoch <= own->cfg.epoch && given->change <= own->change)
		pbft_log(LOG_NOTICE, "%s is out of date (epoch %u, change %u) and has no effect: the daemon uses %s/cluster.conf (epoch %u, change %u), which is also the file to use when restoring a snapshot",
			 path, given->cfg.epoch, given->change, p->dir, own->cfg.epoch, own->change);
	pbft_cluster_close(given);
}
