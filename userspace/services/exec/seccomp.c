// SPDX-License-Identifier: GPL-2.0
/*
 * Restricts a service's system calls with two seccomp filters.
 *
 * The first is a deny list, and returns EPERM. It covers the calls that reach other processes or
 * the network, and those that change files in ways that Landlock does not prevent.
 *
 * The second returns ENOSYS for every call that libseccomp does not know. It is needed because a
 * newer kernel may have dangerous calls that the deny list lacks.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/net.h>
#include <linux/sockios.h>
#include <seccomp.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "core/base/types.h"
#include "seccomp.h"

#define REFUSE		SCMP_ACT_ERRNO(EPERM)
#define ABSENT		SCMP_ACT_ERRNO(38)	/* ENOSYS, as if the kernel lacked the call */
#define SYSCALL_MAX	1024
#define IOPRIO_PROCESS	1

#define BITS(n, mask, value)	{ n, SCMP_CMP_MASKED_EQ, mask, value }
/*
 * Compare only the low 32 bits of argument @n. The kernel ignores the upper half of an int
 * argument, so a service could otherwise evade a rule by setting it.
 */
#define IS(n, value)		BITS(n, 0xffffffff, value)
#define IS_NOT(n, value)	{ n, SCMP_CMP_NE, value, 0 }
#define IOCTL_TYPE(type)	BITS(1, 0xff00, (type) << 8)

/* A call is refused if all of its conditions hold. */
struct rule {
	const char *name;
	struct scmp_arg_cmp when[2];
};

static const char *const refused_calls[] = {
	/*
	 * Network access. io_uring is refused because it can use sockets and files without the
	 * system calls that this filter checks.
	 */
	"socket", "bind", "connect", "io_uring_setup",
	/* Access to other processes, and to state that is shared with them. */
	"ptrace", "process_vm_readv", "process_vm_writev", "process_madvise", "process_mrelease",
	"pidfd_getfd", "kcmp", "perf_event_open", "bpf", "userfaultfd", "migrate_pages",
	"add_key", "request_key", "keyctl", "mq_open", "mq_unlink",
	"shmget", "shmat", "shmctl", "msgget", "msgsnd", "msgrcv", "msgctl",
	"semget", "semop", "semtimedop", "semtimedop_time64", "semctl", "ipc",
	/*
	 * File changes that Landlock does not prevent: those of metadata, and truncation before
	 * Linux 6.2.
	 */
	"open_by_handle_at", "truncate", "truncate64", "file_setattr",
	"chmod", "fchmod", "fchmodat", "fchmodat2",
	"chown", "chown32", "fchown", "fchown32", "lchown", "lchown32", "fchownat",
	"setxattr", "lsetxattr", "fsetxattr", "setxattrat",
	"removexattr", "lremovexattr", "fremovexattr", "removexattrat",
	"utime", "utimes", "futimesat", "utimensat", "utimensat_time64",
};

static const struct rule rules[] = {
	/*
	 * These rules list what is refused. Refuse datagram socket pairs, because such a socket can
	 * send to any Unix socket by its path. Stream pairs stay allowed, because event loops need
	 * them.
	 */
	{ "socketpair", { BITS(1, 0xf, SOCK_RDM) } },
	{ "socketpair", { BITS(1, 0xf, SOCK_DGRAM) } },
	{ "socketpair", { BITS(1, 0xf, SOCK_RAW) } },
	/*
	 * Refuse socketpair via socketcall(), because a filter cannot read the socket type there.
	 */
	{ "socketcall", { IS(0, SYS_SOCKETPAIR), IS_NOT(1, 0) } },
	/*
	 * Refuse O_RDONLY with O_TRUNC, and the access mode 3 (O_ACCMODE). Landlock treats neither
	 * as a write, yet both can truncate the file.
	 */
	{ "open", { BITS(1, O_ACCMODE | O_TRUNC, O_RDONLY | O_TRUNC) } },
	{ "open", { BITS(1, O_ACCMODE, O_ACCMODE) } },
	{ "openat", { BITS(2, O_ACCMODE | O_TRUNC, O_RDONLY | O_TRUNC) } },
	{ "openat", { BITS(2, O_ACCMODE, O_ACCMODE) } },
	{ "ioctl", { IS(1, TIOCSTI) } },
	{ "ioctl", { IS(1, TIOCLINUX) } },
	/*
	 * Refuse file system ioctls (generic, XFS, Btrfs, F2FS), because they can change a file
	 * through a read-only descriptor.
	 */
	{ "ioctl", { IOCTL_TYPE('f') } },
	{ "ioctl", { IOCTL_TYPE('v') } },
	{ "ioctl", { IOCTL_TYPE('X') } },
	{ "ioctl", { IOCTL_TYPE(0x94) } },
	{ "ioctl", { IOCTL_TYPE(0xf5) } },
	/* The service may change the scheduling of its own process only. */
	{ "setpriority", { IS_NOT(0, PRIO_PROCESS) } },
	{ "setpriority", { IS_NOT(1, 0) } },
	{ "ioprio_set", { IS_NOT(0, IOPRIO_PROCESS) } },
	{ "ioprio_set", { IS_NOT(1, 0) } },
	{ "sched_setaffinity", { IS_NOT(0, 0) } },
	{ "sched_setattr", { IS_NOT(0, 0) } },
	{ "sched_setparam", { IS_NOT(0, 0) } },
	{ "sched_setscheduler", { IS_NOT(0, 0) } },
	{ "move_pages", { IS_NOT(0, 0) } },
};

static const struct rule signal_rules[] = {
	{ .name = "pidfd_send_signal" },
	{ "fcntl", { IS(1, F_SETOWN) } },
	{ "fcntl", { IS(1, F_SETOWN_EX) } },
	{ "fcntl64", { IS(1, F_SETOWN) } },
	{ "fcntl64", { IS(1, F_SETOWN_EX) } },
	{ "ioctl", { IS(1, FIOSETOWN) } },
	{ "ioctl", { IS(1, SIOCSPGRP) } },
};

/* System calls whose first argument is the process that receives a signal. */
static const char *const signal_calls[] = {
	"kill", "tkill", "tgkill", "rt_sigqueueinfo", "rt_tgsigqueueinfo",
};

struct filter {
	scmp_filter_ctx ctx;
	int err;		/* the first error */
};

/*
 * Any program on x86-64 can also make i386 system calls, so the filter covers those. Calls of any
 * other ABI fail.
 */
static bool has_i386(void)
{
	return seccomp_arch_native() == SCMP_ARCH_X86_64;
}

static struct filter filter_new(u32 default_action)
{
	struct filter f = { .ctx = seccomp_init(default_action) };

	f.err = !f.ctx ? -ENOMEM : seccomp_attr_set(f.ctx, SCMP_FLTATR_ACT_BADARCH, ABSENT) ?:
		seccomp_attr_set(f.ctx, SCMP_FLTATR_API_SYSRAWRC, 1) ?:
		has_i386() ? seccomp_arch_add(f.ctx, SCMP_ARCH_X86) : 0;
	return f;
}

static int filter_load(struct filter *f)
{
	const int err = f->err ?: seccomp_load(f->ctx);

	seccomp_release(f->ctx);
	return err;
}

/*
 * Add the rule @r to the filter. Skip a system call whose name this libseccomp does not know,
 * because the other filter, from limit_to_known(), blocks all such calls.
 */
static void add(struct filter *f, u32 action, const struct rule *r)
{
	const int number = seccomp_syscall_resolve_name(r->name);
	const u32 conditions = !!r->when[0].op + !!r->when[1].op;

	if (!f->err && number != __NR_SCMP_ERROR)
		f->err = seccomp_rule_add_array(f->ctx, action, number, conditions, r->when);
}

#define refuse(f, ...)	add(f, REFUSE, &(struct rule){ __VA_ARGS__ })

/*
 * Refuse the system call @name if its first argument is neither 0 nor @pid.
 *
 * A libseccomp rule cannot compare one argument with two values, so add one rule for each bit:
 * - If the bit is clear in @pid, refuse arguments that have it set.
 * - If the bit is set in @pid, refuse arguments that have it but lack the next set bit of @pid.
 *   After the highest set bit, the next is the lowest.
 *
 * An argument that passes thus has all the bits of @pid or none of them, and no other bit.
 */
static void refuse_other_pids(struct filter *f, const char *name, u32 pid)
{
	for (u32 bit = 1; bit; bit <<= 1) {
		const u32 following = (pid & ~(bit | (bit - 1))) ?: pid;
		const u32 next = following & -following;

		if (!(pid & bit))
			refuse(f, name, { BITS(0, bit, bit) });
		else if (next != bit)
			refuse(f, name, { BITS(0, bit | next, bit) });
	}
}

static int refuse_listed(bool signals)
{
	struct filter f = filter_new(SCMP_ACT_ALLOW);
	const u32 pid = getpid();
	size_t i;

	for (i = 0; i < ARRAY_SIZE(refused_calls); i++)
		refuse(&f, .name = refused_calls[i]);
	for (i = 0; i < ARRAY_SIZE(rules); i++)
		add(&f, REFUSE, &rules[i]);
	refuse_other_pids(&f, "prlimit64", pid);
	/*
	 * A filter cannot read the flags of openat2(). Report ENOSYS, so that callers use openat().
	 */
	add(&f, ABSENT, &(struct rule){ .name = "openat2" });
	for (i = 0; signals && i < ARRAY_SIZE(signal_rules); i++)
		add(&f, REFUSE, &signal_rules[i]);
	for (i = 0; signals && i < ARRAY_SIZE(signal_calls); i++)
		refuse(&f, signal_calls[i], { IS_NOT(0, pid) });
	return filter_load(&f);
}

static void allow_known(struct filter *f, u32 arch)
{
	for (int number = 0; number < SYSCALL_MAX; number++) {
		char *name = seccomp_syscall_resolve_num_arch(arch, number);

		if (name)
			add(f, SCMP_ACT_ALLOW, &(struct rule){ .name = name });
		free(name);
	}
}

static int limit_to_known(void)
{
	struct filter f;

	/*
	 * Skip this filter on 32-bit ARM and MIPS, where every program needs system calls with
	 * numbers above SYSCALL_MAX, which the filter would block.
	 */
	if (seccomp_arch_native() == SCMP_ARCH_ARM || SYS_read >= SYSCALL_MAX)
		return 0;
	f = filter_new(ABSENT);
	allow_known(&f, SCMP_ARCH_NATIVE);
	if (has_i386())
		allow_known(&f, SCMP_ARCH_X86);
	return filter_load(&f);
}

int pbft_limit_syscalls(bool signals)
{
	/*
	 * Select API level 1, at which libseccomp loads filters with prctl(), because a service
	 * manager's own filter may kill a process that calls seccomp().
	 */
	return seccomp_api_set(1) ?: limit_to_known() ?: refuse_listed(signals);
}
