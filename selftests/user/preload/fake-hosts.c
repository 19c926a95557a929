// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: getaddrinfo() looks names up in the file $FAKE_HOSTS, which has lines of an
 * address and a name, and asks no name server. The address "hang" makes the lookup block.
 *
 * If $FAKE_MACHINE names a file, it is opened in place of /dev/null. libpbft locks that file to
 * coordinate the processes of one machine, and so behaves as if it ran on another machine.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int open(const char *path, int flags, ...)
{
	const char *machine = getenv("FAKE_MACHINE");
	va_list args;
	int mode;

	va_start(args, flags);
	mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(args, int) : 0;
	va_end(args);
	return openat(AT_FDCWD, machine && !strcmp(path, "/dev/null") ? machine : path, flags,
		      mode);
}

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
		struct addrinfo **result)
{
	typeof(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
	struct addrinfo numeric = *hints;
	char address[64], host[256];
	int found = 0;
	FILE *f;

	if (hints->ai_flags & AI_NUMERICHOST)
		return real(name, service, hints, result);
	f = fopen(getenv("FAKE_HOSTS") ?: "", "re");
	if (!f)
		return EAI_AGAIN;
	while (!found && fscanf(f, "%63s %255s", address, host) == 2)
		found = !strcmp(host, name);
	fclose(f);
	if (!found)
		return EAI_NONAME;
	while (!strcmp(address, "hang"))
		pause();
	numeric.ai_flags |= AI_NUMERICHOST;
	return real(address, service, &numeric, result);
}
