// SPDX-License-Identifier: GPL-2.0
#include <fnmatch.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "module_files.h"

#define SAY(...)	(snprintf(text, PBFT_MODULE_CAUSE_MAX, __VA_ARGS__), text)

/* @files is a pattern of paths below @root, in which %s stands for @release. */
static bool find(glob_t *found, const char *root, const char *files, const char *release)
{
	char pattern[PATH_MAX];
	const char *at = strchrnul(files, '%');

	snprintf(pattern, sizeof(pattern), "%s%.*s%s%s", root, (int)(at - files), files,
		 *at ? release : "", *at ? at + 2 : "");
	return !glob(pattern, GLOB_BRACE, NULL, found);
}

/* Is there such a file, with a line that matches the pattern @line unless that is NULL? */
static bool has(const char *root, const char *files, const char *release, const char *line)
{
	char *text = NULL;
	size_t size = 0;
	glob_t found;
	bool matches = !line;

	if (!find(&found, root, files, release))
		return false;
	for (size_t i = 0; !matches && i < found.gl_pathc; i++) {
		FILE *f = fopen(found.gl_pathv[i], "re");

		while (f && !matches && getline(&text, &size, f) > 0)
			matches = !fnmatch(line, text, FNM_EXTMATCH);
		if (f)
			fclose(f);
	}
	free(text);
	globfree(&found);
	return matches;
}

/* Return NULL if modprobe would find the module for the kernel @release. */
static const char *not_built(const char *root, const char *release, char separator, char *text)
{
	if (has(root, "/lib/modules/%s/modules.dep", release, "*/pbft.ko*:*"))
		return NULL;
	if (strverscmp(release, "6.1") < 0 && !strstr(release, ".el9"))
		return SAY("the module needs Linux 6.1, and %s is older.%cInstall a newer kernel.",
			   release, separator);
	if (has(root, "/lib/modules/%s/{extra,updates,updates/dkms}/pbft.ko*", release, NULL))
		return SAY("the module is missing from the index of Linux %s.%cRun \"depmod %s\".",
			   release, separator, release);
	if (!has(root, "/lib/modules/%s/build/Makefile", release, NULL))
		return SAY("the module is not built for Linux %s, whose headers are not installed.%cInstall linux-headers-%s and kpbft-dkms, and run \"dkms autoinstall -k %s\".",
			   release, separator, release, release);
	return SAY("the module is not built for Linux %s.%cInstall kpbft-dkms, and run \"dkms autoinstall -k %s\", which shows why a build fails.",
		   release, separator, release);
}

const char *pbft_module_not_loaded(const char *root, const char *release, char text[PBFT_MODULE_CAUSE_MAX])
{
	if (has(root, "/sys/module/pbft", NULL, NULL))
		return SAY("the module is being loaded or removed, or the kernel lacks memory. Try again, and read dmesg.");
	if (!has(root, "/lib/modules/%s/modules.dep", release, NULL))
		return SAY("the module is not loaded, and Linux %s has no modules here. In a container, load it on the host. After a kernel upgrade, reboot.",
			   release);
	if (not_built(root, release, ' ', text))
		return text;
	if (has(root, "/proc/sys/kernel/modules_disabled", NULL, "1*"))
		return SAY("kernel.modules_disabled forbids loading the module. Name pbft in /etc/modules-load.d, and reboot.");
	if (has(root, "{/etc,/run,/lib}/modprobe.d/*.conf", NULL, "@(blacklist|install|alias) *pbft*") ||
	    has(root, "/proc/cmdline", NULL, "*blacklist=*([! ])pbft*"))
		return SAY("a rule in modprobe.d or on the kernel's command line keeps the module from loading. Remove it.");
	if (has(root, "/sys/module/module/parameters/sig_enforce", NULL, "Y*") ||
	    has(root, "/sys/kernel/security/lockdown", NULL, "*\\[@(integrity|confidentiality)]*"))
		return SAY("this kernel loads only modules whose signature it trusts. Run \"mokutil --import /var/lib/dkms/mok.pub\", and confirm that key in a reboot.");
	return SAY("the module is installed, but the kernel has not loaded it. \"modprobe pbft\" and dmesg show why.");
}

bool pbft_next_kernel_lacks_module(const char *root, char text[PBFT_MODULE_CAUSE_MAX])
{
	const char *newest = "";
	glob_t found;
	bool lacks;

	if (!find(&found, root, "/boot/vmlinuz-[0-9]*", NULL))
		return false;
	for (size_t i = 0; i < found.gl_pathc; i++) {
		const char *release = strrchr(found.gl_pathv[i], '/') + strlen("/vmlinuz-");

		if (strverscmp(release, newest) > 0 && has(root, "/lib/modules/%s/modules.dep", release, NULL))
			newest = release;
	}
	lacks = *newest && not_built(root, newest, '\n', text);
	globfree(&found);
	return lacks;
}
