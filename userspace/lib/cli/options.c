// SPDX-License-Identifier: GPL-2.0
/*
 * This file must not use json-c. pbft-service links it, and loads a user's code into its process,
 * where that library's symbols would replace those of other JSON libraries.
 */
#include <assert.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "options.h"
#include "suggest.h"

/* What getopt_long() returns for a long option. OPT_FIRST + i stands for opts[i]. */
enum { OPT_HELP = 256, OPT_VERSION, OPT_FIRST };

static __attribute__((format(printf, 2, 3)))
void refuse(struct command_line *cl, const char *fmt, ...)
{
	va_list ap;

	if (cl->error[0])
		return;
	va_start(ap, fmt);
	vsnprintf(cl->error, sizeof(cl->error), fmt, ap);
	va_end(ap);
}

/* Options that people know from etcd or Redis, or from another of our programs. */
static const char *const habits[][2] = {
	{ "--listen-client-urls", "pbft-etcd has --listen ADDRESS:PORT" },
	{ "--advertise-client-urls", "pbft-etcd has --advertise-client-url" },
	{ "--quota-backend-bytes", "the replicas have pbftd --map-size" },
	{ "--cert-file", "pbft-etcd has --tls-cert" },
	{ "--key-file", "pbft-etcd has --tls-key" },
	{ "--trusted-ca-file", "pbft-etcd has --tls-client-ca" },
	{ "--data-dir", "only replicas store data: see pbftctl join --dir" },
	{ "--initial-cluster", "pbftctl init names the machines" },
	{ "--endpoints", "the cluster file of -c names the replicas" },
	{ "--port", "the gateways have --listen [ADDRESS:]PORT, and the cluster file has the replicas' ports" },
	{ "--bind", "the gateways and pbftd have --listen" },
	{ "--requirepass", "pbft-redis accepts any password, and has the role of its key: limit who may connect by a Unix socket" },
	{ "--maxmemory", "the replicas have pbftd --map-size" },
	{ "--metrics", "the gateways have --listen-metrics; this one belongs to pbftd, whose options follow -- in pbftctl join --run" },
};

static const char *similar_option(const struct command_line *cl, const char *arg)
{
	static char text[64];
	char name[64];
	struct suggestion s = { .typed = name };

	arg += strspn(arg, "-");
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(arg, "="), arg);
	for (int i = 0; i < cl->n_opts; i++)
		suggest(&s, cl->opts[i].name);
	if (!s.best)
		return "";
	snprintf(text, sizeof(text), "--%s", s.best);
	s.best = text;
	return did_you_mean(&s);
}

/* Explain why getopt_long() has returned '?' at the word @arg. */
static void refuse_unknown(struct command_line *cl, const char *arg, const struct option *longs)
{
	if (optopt >= OPT_HELP)
		refuse(cl, "%.256s: this option takes no value", arg);
	else if (optopt)
		refuse(cl, "unknown option -%c", optopt);
	for (; !optopt && longs->name; longs++)
		if (!strncmp(longs->name, arg + 2, strcspn(arg + 2, "=")))
			refuse(cl, "the abbreviation %.256s is ambiguous", arg);
	for (size_t i = 0; i < sizeof(habits) / sizeof(*habits); i++)
		if (!strncmp(arg, habits[i][0], strlen(habits[i][0])))
			refuse(cl, "unknown option %.256s; %s", arg, habits[i][1]);
	refuse(cl, "unknown option %.256s%s", arg, similar_option(cl, arg));
}

static void take(struct command_line *cl, int index, const char *text)
{
	const struct opt *o = &cl->opts[index];
	const char *expected = NULL;
	u64 number = 0;

	if (o->flag) {
		*o->flag = true;
	} else if (o->values) {
		if (o->values->count == (o->values->max ?: VALUES_MAX))
			refuse(cl, "--%s is given more than %d times", o->name, o->values->count);
		else
			o->values->v[o->values->count++] = text;
	} else if (cl->once && cl->given >> index & 1) {
		refuse(cl, "--%s is given twice", o->name);
	} else if (o->value) {
		*o->value = text;
	} else if (o->parse) {
		expected = o->parse(o->to, text);
	} else if (o->number) {
		expected = parse_value(o->number, text, o->range);
	} else {
		expected = parse_value(&number, text, o->range);
		*o->number32 = number;
	}
	if (expected)
		refuse(cl, "--%s: \"%.256s\" is not %s", o->name, text, expected);
	if (o->given)
		*o->given = true;
	cl->given |= 1ull << index;
}

enum parsed parse_options(struct command_line *cl, int argc, char **argv)
{
	struct option longs[128] = {
		{ "help", no_argument, NULL, OPT_HELP }, { "version", no_argument, NULL, OPT_VERSION },
	}, *next = longs + 2;
	char letters[2 * 64 + 8] = "+:hV";
	int c;

	for (int i = 0; i < cl->n_opts; i++) {
		const struct opt *o = &cl->opts[i];

		assert(i < 64 && next + o->claims + 1 < longs + ARRAY_SIZE(longs));
		for (int len = 0; len <= o->claims; len++)
			*next++ = (struct option){
				len ? strndupa(o->name, len) : o->name, !o->flag, NULL, OPT_FIRST + i,
			};
		if (o->letter)
			sprintf(letters + strlen(letters), "%c%s", o->letter, o->flag ? "" : ":");
	}
	optind = 0;
	/* The first ':' in @letters keeps getopt_long() from printing a bad option unescaped. */
	while ((c = getopt_long(argc, argv, letters + !cl->in_order, longs, NULL)) != -1) {
		if (!cl->error[0] && (c == 'h' || c == OPT_HELP))
			return PARSED_HELP;
		if (!cl->error[0] && (c == 'V' || c == OPT_VERSION))
			return PARSED_VERSION;
		if (c == ':')
			refuse(cl, "%s needs a value", argv[optind - 1]);
		if (c == '?')
			refuse_unknown(cl, argv[optind - 1], longs);
		for (int i = 0; i < cl->n_opts; i++)
			if (c == OPT_FIRST + i || c == cl->opts[i].letter)
				take(cl, i, optarg);
	}
	cl->args = argv + optind;
	cl->n_args = argc - optind;
	return cl->error[0] ? PARSED_ERROR : PARSED_OK;
}
