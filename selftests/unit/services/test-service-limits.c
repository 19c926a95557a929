// SPDX-License-Identifier: GPL-2.0
/*
 * Tests the seccomp filter that confines a service on kernels whose Landlock cannot restrict
 * signals. On x86-64 it must also cover the 32-bit system calls, which any program can make.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/types.h"
#include "services/exec/seccomp.h"
#include "../tap.h"

static bool refused(long ret)
{
	return ret == -1 && errno == EPERM;
}

#ifdef __x86_64__
static long call32(long number, long a, long b)
{
	long ret;

	asm volatile("int $0x80" : "=a"(ret) : "a"(number), "b"(a), "c"(b), "d"(0), "S"(0), "D"(0)
		     : "memory", "r8", "r9", "r10", "r11");
	return (int)ret;
}

static bool has_32(void)
{
	const pid_t pid = fork();
	int status;

	if (!pid)
		/* 20 is getpid; SIGSEGV if the kernel has no 32-bit calls. */
		_exit(call32(20, 0, 0) != getpid());
	return waitpid(pid, &status, 0) == pid && !status;
}

static void test_32(void)
{
	const pid_t parent = getppid();

	ok(call32(20, 0, 0) == getpid() && !call32(37, getpid(), 0) && call32(37, parent, 0) == -EPERM,
	   "32-bit calls can signal the process itself but not its parent");
	ok(call32(359, AF_UNIX, SOCK_STREAM) == -EPERM && call32(102, 1, 0) == -EPERM &&
	   call32(102, 8, 0) == -EFAULT, "32-bit calls cannot create a socket");
	ok(call32(26, PTRACE_SEIZE, parent) == -EPERM, "32-bit calls cannot use ptrace");
}
#else
static bool has_32(void)
{
	return false;
}

static void test_32(void)
{
}
#endif

int main(void)
{
	const pid_t parent = getppid();
	const bool with_32 = has_32();
	struct rlimit limit;
	int pair[2], err;

	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	err = pbft_limit_syscalls(true);
	if (err) {
		printf("1..0 # SKIP no seccomp filters: %s\n", strerror(-err));
		return 0;
	}
	ok(!kill(getpid(), 0) && !syscall(SYS_tgkill, getpid(), getpid(), 0) && !raise(SIGCHLD),
	   "a confined process can signal itself");
	ok(refused(kill(parent, 0)) && refused(kill(0, 0)) && refused(kill(-1, 0)) &&
	   refused(syscall(SYS_tgkill, parent, parent, 0)) && refused(syscall(SYS_tkill, parent, 0)),
	   "a confined process cannot signal other processes");
	ok(refused(fcntl(STDOUT_FILENO, F_SETOWN, parent)) && fcntl(STDOUT_FILENO, F_GETFD) >= 0,
	   "a confined process cannot direct signals to another with F_SETOWN");
	ok(refused(socket(AF_UNIX, SOCK_STREAM, 0)) && refused(socket(AF_INET, SOCK_DGRAM, 0)) &&
	   !socketpair(AF_UNIX, SOCK_STREAM, 0, pair),
	   "a confined process can create a socket pair but no socket");
	ok(refused(ptrace(PTRACE_SEIZE, parent, 0, 0)), "a confined process cannot use ptrace");
	ok(!prlimit(0, RLIMIT_CPU, NULL, &limit) && !prlimit(getpid(), RLIMIT_CPU, NULL, &limit) &&
	   refused(prlimit(parent, RLIMIT_CPU, NULL, &limit)),
	   "a confined process can access only its own resource limits");
	if (with_32)
		test_32();
	return done_testing();
}
