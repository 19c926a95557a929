// SPDX-License-Identifier: GPL-2.0
/* pbftctl pubkey: prints the public key of a private key. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/crypto/key_file.h"
#include "lib/crypto/sign.h"
#include "tools/pbftctl/common/pbftctl.h"

static int run(const struct command *cmd, int argc, char **argv)
{
	char text[PBFT_KEY_TEXT_LEN + 1], err[512];
	u8 key[32], public_key[32];
	const char *path = NULL;
	bool sign = false;
	struct stat st;
	const struct opt opts[] = { { .name = "sign", .flag = &sign } };
	int rc;

	if (parse_args(cmd, argc, argv, opts, ARRAY_SIZE(opts), &path, 0, 1))
		return EXIT_USAGE;
	/* The file's mode is not checked, because the key is only read to derive its public key. */
	if (path)
		rc = pbft_key_load(path, true, key, err, sizeof(err));
	else
		rc = pbft_key_read(STDIN_FILENO, "standard input", true, key, err,
				   sizeof(err));
	if (rc)
		return failed(cmd, "%s", err);
	rc = (sign ? pbft_sign_key : pbft_pubkey)(public_key, key);
	explicit_bzero(key, sizeof(key));
	if (rc)
		return failed(cmd, "cannot derive the public key from the private key: %s", strerror(-rc));
	pbft_key_to_text(text, public_key);
	if (wants_json)
		print_json_string("public_key", text);
	else if (!fstat(STDOUT_FILENO, &st) && S_ISREG(st.st_mode))
		printf("%s" PBFT_PUBLIC_MARK "\n", text);
	else
		puts(text);
	return EXIT_OK;
}

const struct command cmd_pubkey = {
	.name = "pubkey",
	.args = "[FILE] [--sign]",
	.summary = "Print the public key of a private key.",
	.help =
	"  --sign  print the SignKey instead, for a cluster with administrators\n"
	"Reads the private key from FILE, or from standard input. If the output is a file,\n"
	"the key is followed by " PBFT_PUBLIC_MARK ", so that it is never taken for a private one.\n",
	.run = run,
};
