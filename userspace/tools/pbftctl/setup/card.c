// SPDX-License-Identifier: GPL-2.0
/* pbftctl card: makes an organisation's keys, and writes the public ones to its card. */
#include "tools/pbftctl/config/owner.h"

static void report(const struct owner *o, const char *file)
{
	if (wants_json) {
		struct json_object *json = json_object_new_object();

		put_string(json, "card", file);
		put_string(json, "directory", o->dir);
		print_json(json);
		return;
	}
	printf("Wrote %s, which has no secrets: send it to the coordinator, or give it to pbftctl invite.\n"
	       "The directory %s has your private keys. It never leaves your organisation.\n", file,
	       o->dir);
}

/* A file of that name may be another organisation's card, which has just arrived. */
static int check_file(const struct owner *o, const char *file)
{
	char err[512], *text = NULL, *own = NULL;
	bool ours;

	if (pbft_file_text(file, 1 << 20, &text, err, sizeof(err)))
		return 0;
	ours = !pbft_file_text(pbft_path_in(o->dir, file).s, 1 << 20, &own, err, sizeof(err)) &&
	       !strcmp(text, own);
	free(text);
	free(own);
	return ours ? 0 : failed(o->cmd, "%s exists, and is not the card in the directory %s: move it away, or name its directory by -o",
				 file, o->dir);
}

static int write_card(struct owner *o, const char *name, const char *const *machines)
{
	char why[PBFT_REFUSAL_MAX], file[NAME_MAX];
	struct buf text = {};
	int rc, err;

	if (pbft_card_check_name(name, why))
		return usage_error(o->cmd, "%s; the name comes before the machines", why);
	strcpy(o->card.name, name);
	sprintf(file, "%s" CARD_SUFFIX, name);
	rc = owner_generate(o, machines) ?: check_file(o, file) ?: owner_store(o, &text);
	err = rc ? 0 : pbft_file_write(file, text.data, text.len, 0644, PBFT_FILE_SYNC);
	buf_free(&text);
	if (err)
		return failed(o->cmd, "%s cannot be written: %s", file, strerror(-err));
	if (!rc)
		report(o, file);
	return rc;
}

static int run(const struct command *cmd, int argc, char **argv)
{
	const char *args[1 + PBFT_N_MAX + 1] = {};
	struct owner o = { .cmd = cmd };
	const struct opt opts[] = { { .name = "output", .letter = 'o', .value = &o.dir } };
	int rc = parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), args, 1, 1 + PBFT_N_MAX);

	o.dir = o.dir ?: DEFAULT_DIRECTORY;
	rc = rc ?: write_card(&o, args[0], args + 1);
	explicit_bzero(&o, sizeof(o));
	return rc;
}

const struct command cmd_card = {
	.name = "card",
	.args = "NAME [MACHINE...] [-o DIR]",
	.summary = "Make an organisation's keys, and its public card for init or invite.",
	.help =
	"It writes NAME.card, with an administrator, a client and each MACHINE. That is a host\n"
	"name or an address, with :PORT unless that is " DEFAULT_PORT ". In a directory that exists,\n"
	"only the machines get new keys.\n"
	"  -o, --output DIR  the directory for the private keys; default: cluster\n",
	.run = run,
};
