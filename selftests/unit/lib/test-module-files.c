// SPDX-License-Identifier: GPL-2.0
/* Builds the files of a machine step by step, and checks the cause that is named for its missing module. */
#include <stdlib.h>
#include <string.h>

#include "../tap.h"
#include "lib/netlink/module_files.h"

#define RUNNING	"6.1.0-9-cloud-amd64"
#define NEWER	"6.1.0-10-cloud-amd64"

static char root[] = "/tmp/pbft-module-files.XXXXXX", text[PBFT_MODULE_CAUSE_MAX];

static void in_root(const char *command)
{
	char line[512];

	snprintf(line, sizeof(line), "cd %s && put() { mkdir -p ${1%%/*} && echo \"$2\" >>$1; } && %s",
		 root, command);
	if (system(line))
		abort();
}

static void then(const char *command, const char *remedy)
{
	in_root(command);
	pbft_module_not_loaded(root, RUNNING, text);
	ok(strstr(text, remedy) && text[strlen(text) - 1] == '.', "%s", text);
}

static void test_causes(void)
{
	then("true", "container");
	then("put lib/modules/" RUNNING "/modules.dep 'kernel/other.ko: kernel/nopbft.ko'", "linux-headers-" RUNNING);
	then("put lib/modules/" RUNNING "/build/Makefile", "which shows why a build fails");
	then("put lib/modules/" RUNNING "/updates/dkms/pbft.ko.xz", "depmod");
	then("put lib/modules/" RUNNING "/modules.dep 'updates/dkms/pbft.ko.xz: udp_tunnel.ko'", "dmesg");
	then("put sys/kernel/security/lockdown '[none] integrity confidentiality'", "dmesg");
	then("put sys/kernel/security/lockdown 'none [integrity] confidentiality'", "mokutil");
	then("rm -r sys && put sys/module/module/parameters/sig_enforce Y", "mokutil");
	then("put etc/modprobe.d/a.conf '# blacklist pbft'; put proc/cmdline 'module_blacklist=a x=pbft'", "mokutil");
	then("put etc/modprobe.d/b.conf 'blacklist pbft'", "modprobe.d");
	then("rm -r etc && put proc/cmdline 'ro module_blacklist=a,pbft'", "command line");
	then("put proc/sys/kernel/modules_disabled 1", "modules-load.d");
	then("mkdir sys/module/pbft", "Try again");
	in_root("rm -r sys proc && put lib/modules/5.15.0-1/modules.dep");
	ok(strstr(pbft_module_not_loaded(root, "5.15.0-1", text), "needs Linux 6.1"), "%s", text);
}

static void test_next_kernel(void)
{
	ok(!pbft_next_kernel_lacks_module(root, text), "a machine without /boot gets no warning");
	in_root("put boot/vmlinuz-5.15.0-1; put boot/vmlinuz-" RUNNING);
	ok(!pbft_next_kernel_lacks_module(root, text), "nor does one where only an older kernel lacks the module");
	in_root("put boot/vmlinuz-" NEWER "; put lib/modules/" NEWER "/modules.dep");
	ok(pbft_next_kernel_lacks_module(root, text) && strstr(text, "\nInstall linux-headers-" NEWER),
	   "a newer kernel without the module is named");
	in_root("put lib/modules/" NEWER "/modules.dep updates/dkms/pbft.ko:");
	ok(!pbft_next_kernel_lacks_module(root, text), "the warning ends when it has the module");
}

int main(void)
{
	if (!mkdtemp(root))
		abort();
	test_causes();
	test_next_kernel();
	in_root("rm -r \"$PWD\"");
	return done_testing();
}
