// SPDX-License-Identifier: GPL-2.0
/*
 * Limits a service's file access with Landlock. The Landlock ABI is defined in this file, because
 * the installed kernel headers may be too old to have it.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "core/base/types.h"
#include "landlock.h"
#include "sandbox.h"

#ifndef SYS_landlock_create_ruleset
#define SYS_landlock_create_ruleset	444
#define SYS_landlock_add_rule		445
#define SYS_landlock_restrict_self	446
#endif

#define ASK_VERSION	1
#define PATH_BENEATH	1

#define EXECUTE		(1u << 0)
#define WRITE_FILE	(1u << 1)
#define READ_FILE	(1u << 2)
#define READ_DIR	(1u << 3)
#define TRUNCATE	(1u << 14)
#define READ		(EXECUTE | READ_FILE | READ_DIR)
#define ONLY_DIRS	(~(EXECUTE | WRITE_FILE | READ_FILE | TRUNCATE))

struct ruleset {
	u64 files, net, scoped;
};

struct rule {
	u64 access;
	s32 fd;
} __packed;

/* The file access rights that Landlock can forbid, indexed by its ABI version. */
static const u64 file_rights[] = {
	0, (1 << 13) - 1, (1 << 14) - 1, (1 << 15) - 1, (1 << 15) - 1, (1 << 16) - 1
};

#define NET		3		/* forbid TCP bind and connect (ABI version 4) */
#define SCOPED		3		/* isolate abstract sockets and signals (ABI version 6) */

struct files {
	int fd;
	u64 rights;
};

static void allow_fd(const struct files *f, int fd, u64 access)
{
	struct rule rule = { access & f->rights, fd };
	struct stat sb;

	if (!fstat(fd, &sb) && !S_ISDIR(sb.st_mode))
		rule.access &= ~(u64)ONLY_DIRS;
	syscall(SYS_landlock_add_rule, f->fd, PATH_BENEATH, &rule, 0);
}

/* Grant the service @access beneath @path. Do nothing if @path cannot be opened. */
static void allow(const struct files *f, const char *path, u64 access)
{
	const int fd = open(path, O_PATH | O_CLOEXEC);

	if (fd < 0)
		return;
	allow_fd(f, fd, access);
	close(fd);
}

static void allow_system(const struct files *f)
{
	static const char *const patterns[] = {
		"/usr", "/lib*", "/bin", "/sbin", "/opt", "/nix/store", "/gnu/store", "/snap",
		"/proc", "/sys", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom",
		"/etc/ld.so*", "/etc/alternatives", "/etc/localtime", "/etc/locale*", "/etc/passwd",
		"/etc/group", "/etc/nsswitch.conf", "/etc/os-release", "/etc/ssl/openssl.cnf",
		"/etc/pki/tls/openssl.cnf", "/etc/crypto-policies", "/etc/python*", "/etc/perl*",
		"/etc/java*", "/etc/ruby*", "/etc/php*", "/etc/lua*", "/etc/mono",
	};
	glob_t found;
	size_t i, k;

	for (i = 0; i < ARRAY_SIZE(patterns); i++) {
		if (glob(patterns[i], 0, NULL, &found))
			continue;
		for (k = 0; k < found.gl_pathc; k++)
			allow(f, found.gl_pathv[k], READ);
		globfree(&found);
	}
	allow(f, "/dev/null", READ | WRITE_FILE | TRUNCATE);
}

/*
 * Let the service read the file @path and its directory. If that is a bin or shims directory, also
 * allow the library directories next to it, which an interpreter under an unusual prefix needs.
 */
static void allow_with_libs(const struct files *f, const char *path)
{
	static const char *const siblings[] = {
		"lib", "lib64", "libexec", "share", "pyvenv.cfg", "version", "versions", "plugins",
	};
	char name[PATH_MAX + 32];
	const char *slash = strrchr(path, '/');
	const int len = slash ? slash - path : 0;
	size_t i;

	allow(f, path, READ);
	/* The file is in "/". Allowing that directory would make every file readable. */
	if (!len)
		return;
	snprintf(name, sizeof(name), "%.*s", len, path);
	allow(f, name, READ);
	if (strcmp(strrchr(name, '/') ?: "", "/bin") && strcmp(strrchr(name, '/') ?: "", "/shims"))
		return;
	for (i = 0; i < ARRAY_SIZE(siblings); i++) {
		snprintf(name, sizeof(name), "%.*s/../%s", len, path, siblings[i]);
		allow(f, name, READ);
	}
}

/* If @path is a script, copy the absolute path after its "#!" to @out and return true. */
static bool interpreter(const char *path, char *out, size_t size)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	const ssize_t len = fd < 0 ? 0 : read(fd, out, size - 1);
	size_t at = 2;

	if (fd >= 0)
		close(fd);
	if (len < 3 || memcmp(out, "#!", 2))
		return false;
	out[len] = 0;
	at += strspn(out + at, " \t");
	out[at + strcspn(out + at, " \t\n")] = 0;
	memmove(out, out + at, strlen(out + at) + 1);
	return out[0] == '/';
}

static bool absolute(const char *path, char out[PATH_MAX])
{
	if (path[0] == '/') {
		snprintf(out, PATH_MAX, "%s", path);
		return true;
	}
	if (!getcwd(out, PATH_MAX) || strlen(out) + strlen(path) + 2 > PATH_MAX)
		return false;
	strcat(strcat(out, "/"), path);
	return true;
}

/* Let the service read @path, the file that it links to, and the interpreters that run it. */
static void allow_program(const struct files *f, const char *path)
{
	char real[PATH_MAX], script[PATH_MAX], whole[PATH_MAX];
	int depth;

	snprintf(script, sizeof(script), "%s", path);
	for (depth = 0; depth < 5; depth++) {
		if (!absolute(script, whole) || !realpath(whole, real))
			return;
		allow_with_libs(f, whole);
		allow_with_libs(f, real);
		if (!interpreter(real, script, sizeof(script)))
			return;
	}
}

/* Make each Landlock system call with invalid arguments, to test whether seccomp permits it. */
static void try_landlock(void)
{
	syscall(SYS_landlock_create_ruleset, NULL, 0, 0);
	syscall(SYS_landlock_add_rule, -1, 0, NULL, 0);
	syscall(SYS_landlock_restrict_self, -1, 0);
}

int pbft_limit_files(char *const *argv, const char *readable, const char *modules, bool *signals)
{
	const bool may = pbft_probe_in_child(try_landlock);
	const int version = may ? syscall(SYS_landlock_create_ruleset, NULL, 0, ASK_VERSION) : 0;
	const struct ruleset set = {
		.files = version < 1 ? 0 : file_rights[min(version, (int)ARRAY_SIZE(file_rights) - 1)],
		.net = version >= 4 ? NET : 0,
		.scoped = version >= 6 ? SCOPED : 0,
	};
	struct files f = { .rights = set.files };
	char path[PATH_MAX];
	int i, err;

	*signals = false;
	if (version < 1)
		return may ? -errno : -EPERM;
	f.fd = syscall(SYS_landlock_create_ruleset, &set,
		       version >= 6 ? 24 : version >= 4 ? 16 : 8, 0);
	if (f.fd < 0)
		return -errno;
	allow_system(&f);
	for (i = 0; argv[i]; i++)
		allow_program(&f, argv[i]);
	if (modules)
		allow(&f, modules, READ);
	while (readable && *readable) {
		const int len = strcspn(readable, ":");

		snprintf(path, sizeof(path), "%.*s", len, readable);
		allow(&f, path, READ);
		readable += len + !!readable[len];
	}
	err = syscall(SYS_landlock_restrict_self, f.fd, 0) ? -errno : 0;
	close(f.fd);
	*signals = !err && version >= 6;
	return err;
}
