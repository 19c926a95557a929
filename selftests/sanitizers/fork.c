// SPDX-License-Identifier: GPL-2.0
/*
 * Linked into each program with a sanitizer. The daemon reads a database in a child process first,
 * and calls it damaged if LMDB crashes there. So a child must die of such a signal, as it does
 * without a sanitizer. In any other process, the sanitizer reports the crash.
 */
#include <pthread.h>
#include <signal.h>

static void remove_handlers(void)
{
	signal(SIGSEGV, SIG_DFL);
	signal(SIGBUS, SIG_DFL);
	signal(SIGFPE, SIG_DFL);
}

__attribute__((constructor)) static void begin(void)
{
	pthread_atfork(NULL, NULL, remove_handlers);
}
