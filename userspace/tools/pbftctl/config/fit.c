// SPDX-License-Identifier: GPL-2.0
/* Fits the settings of a new cluster to each other: see fit.h. pbft_config_check() decides. */
#include <strings.h>

#include "fit.h"
#include "lib/config/setting.h"
#include "lib/ops/cluster_versions.h"

/* What a new cluster has instead of the defaults, unless the user sets what limits these. */
#define NEW_BATCH_BYTES		65536
#define NEW_INLINE_MAX		16384
#define NEW_INTERVAL		128

#define WINDOW_MAX		1024

enum { BATCH_BYTES, INLINE_MAX, INTERVAL, WINDOW, PIPELINE, TIMEOUT, TIMEOUT_MAX, KEYS };

static const char *const keys[KEYS] = {
	"BatchBytes", "InlineMax", "CheckpointInterval", "Window", "Pipeline", "Timeout", "TimeoutMax",
};

/* Return the text of the value that @set gives to @key, or NULL. */
static const char *value_of(const struct values *set, const char *key)
{
	for (int i = 0; i < set->count; i++) {
		const char *at = set->v[i] + strspn(set->v[i], " \t");
		const size_t len = strcspn(at, " \t=:");

		if (len == strlen(key) && !strncasecmp(at, key, len))
			return at + len + strspn(at + len, " \t=:");
	}
	return NULL;
}

bool is_set(const struct values *set, const char *key)
{
	return value_of(set, key);
}

/* Set @c to a valid cluster with the defaults. */
static void reset(struct pbft_cluster *c)
{
	*c = (struct pbft_cluster){ .cfg = { .cluster = 1, .n = PBFT_N_MIN_BYZANTINE, .f = 1 } };
	pbft_config_default(&c->cfg);
}

/* Choose the valid interval and window nearest to those of @cfg, unless they are @given. */
static void fit_window(struct pbft_config *cfg, u32 given)
{
	struct pbft_cluster trial;
	const long k = cfg->k, l = cfg->l;
	long best = LONG_MAX;

	reset(&trial);
	for (long window = 2; window <= WINDOW_MAX; window++) {
		for (long count = 2; count <= window; count++) {
			const long interval = window / count;
			const long distance = labs(window - l) * WINDOW_MAX + labs(interval - k);

			if (window % count || distance >= best || (given & BIT(WINDOW) && window != l) ||
			    (given & BIT(INTERVAL) && interval != k))
				continue;
			trial.cfg.k = interval;
			trial.cfg.l = window;
			trial.cfg.pipeline = given & BIT(PIPELINE) ? cfg->pipeline : 1;
			if (pbft_config_check(&trial.cfg))
				continue;
			best = distance;
			cfg->k = interval;
			cfg->l = window;
		}
	}
	/* If no window suits the pipeline, that must be the only conflict left to report. */
	if (best == LONG_MAX && given & BIT(PIPELINE))
		fit_window(cfg, given & ~BIT(PIPELINE));
}

/* Adapt the settings of @cfg that are not in the bitmap @given to those that are. */
static void fit(struct pbft_config *cfg, u32 given)
{
	fit_window(cfg, given);
	if (!(given & BIT(PIPELINE)))
		cfg->pipeline = min(cfg->pipeline, cfg->l);
	if (!(given & BIT(INLINE_MAX)))
		cfg->inline_max = min(cfg->inline_max, cfg->batch_bytes / 2);
	else if (!(given & BIT(BATCH_BYTES)))
		cfg->batch_bytes = max(cfg->batch_bytes, 2 * cfg->inline_max);
	if (!(given & BIT(TIMEOUT_MAX)))
		cfg->t_max = max(cfg->t_max, cfg->t_base);
	else if (!(given & BIT(TIMEOUT)))
		cfg->t_base = min(cfg->t_base, cfg->t_max);
}

/* Give @c the values of @set, and fit the others. Return the bitmap of the former. */
static u32 choose(struct pbft_cluster *c, const struct values *set)
{
	char err[256];
	u32 given = 0;

	reset(c);
	if (!is_set(set, keys[BATCH_BYTES])) {
		c->cfg.batch_bytes = NEW_BATCH_BYTES;
		c->cfg.inline_max = NEW_INLINE_MAX;
	}
	if (!is_set(set, keys[WINDOW]))
		c->cfg.k = NEW_INTERVAL;
	for (u32 i = 0; i < KEYS; i++) {
		const char *value = value_of(set, keys[i]);

		if (!value)
			continue;
		given |= BIT(i);
		/* The parser of the whole file reports a malformed value. */
		pbft_cluster_set(c, keys[i], value, PBFT_CLUSTER_VERSION_MAX, err, sizeof(err));
	}
	fit(&c->cfg, given);
	return given;
}

void print_fitting_settings(FILE *f, const struct values *set)
{
	char text[PBFT_VALUE_TEXT_LEN];
	struct pbft_cluster c, defaults;
	const u32 given = choose(&c, set);

	reset(&defaults);
	for (u32 i = 0; i < KEYS; i++) {
		const struct pbft_setting_info *k = pbft_setting_by_name(keys[i]);

		if (!(given & BIT(i)) && pbft_setting_changes(k, &defaults, &c))
			fprintf(f, "%s = %s\n", k->name, pbft_setting_text(text, k, &c));
	}
}

/* If other values for the settings in @changed end all conflicts of @c, print them after @before. */
static char *advise(char *to, const char *before, const struct pbft_cluster *c, u32 given,
		    u32 changed)
{
	char text[PBFT_VALUE_TEXT_LEN];
	struct pbft_cluster other = *c;

	fit(&other.cfg, given & ~changed);
	for (u32 i = 0; i < KEYS && !pbft_config_check(&other.cfg); i++) {
		const struct pbft_setting_info *k = pbft_setting_by_name(keys[i]);

		if (!(changed & BIT(i)))
			continue;
		to += sprintf(to, "%s --set %s=%s", before, k->name,
			      pbft_setting_text(text, k, &other));
		before = " with";
	}
	return to;
}

/* Name each single value that suffices. If none does, name one smallest set of values. */
const char *fitting_values(const struct values *set)
{
	static char advice[KEYS * 64];
	struct pbft_cluster c;
	const u32 given = choose(&c, set);
	char *to = advice;

	*to = 0;
	for (u32 count = 1; count <= KEYS && to == advice && pbft_config_check(&c.cfg); count++)
		for (u32 changed = 1; changed <= given && (count == 1 || to == advice); changed++)
			if (!(changed & ~given) && hweight64(changed) == count)
				to = advise(to, to == advice ? "; what would fit is" : " or", &c,
					    given, changed);
	return advice;
}
