// SPDX-License-Identifier: GPL-2.0
/* pbftctl genkey: generates a private key. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "tools/pbftctl/common/pbftctl.h"

static int run(const struct command *cmd, int argc, char **argv)
{
	char text[PBFT_KEY_TEXT_LEN + 1];
	const char *path = NULL;
	struct stat st;
	u8 key[32];
	int rc;

	if (parse_args(cmd, argc, argv, NULL, 0, &path, 0, 1))
		return EXIT_USAGE;
	rc = pbft_genkey(key);
	if (rc)
		return failed(cmd, "cannot get random numbers: %s", strerror(-rc));
	if (path) {
		rc = write_key_file(cmd, path, key);
		if (!rc)
			rc = sync_keys(cmd, path);
	} else {
		if (!fstat(1, &st) && S_ISREG(st.st_mode) && (st.st_mode & 077))
			failed(cmd, "warning: others may read the file to which the private key is written");
		pbft_key_to_text(text, key);
		/* json-c would branch on the key's characters, and leave copies on the heap. */
		printf(wants_json ? "{\"private_key\":\"%s\"}\n" : "%s\n", text);
		explicit_bzero(text, sizeof(text));
	}
	explicit_bzero(key, sizeof(key));
	return rc;
}

const struct command cmd_genkey = {
	.name = "genkey",
	.args = "[FILE]",
	.summary = "Generate a private key.",
	.help = "Writes it to the new file FILE, mode 0600, or to standard output.\n",
	.run = run,
};
