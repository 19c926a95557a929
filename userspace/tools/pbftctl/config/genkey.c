// SPDX-License-Identifier: GPL-2.0
/* pbftctl genkey: generates a private key. */
#include <stdio.h>
#include <string.h>

#include "lib/crypto/key_file.h"
#include "tools/pbftctl/common/pbftctl.h"

static int run(const struct command *cmd, int argc, char **argv)
{
	char text[PBFT_KEY_FILE_LEN + 1];
	const char *path = NULL;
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
	} else if (!protect_output(OUTPUT_KEY)) {
		rc = EXIT_FAILED;
	} else {
		pbft_key_file_text(text, key);
		/* json-c would branch on the key's characters, and leave copies on the heap. */
		if (wants_json)
			printf("{\"private_key\":\"%.*s\"}\n", PBFT_KEY_TEXT_LEN, text);
		else
			fputs(text, stdout);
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
