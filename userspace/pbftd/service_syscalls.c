// SPDX-License-Identifier: GPL-2.0
/* Which system calls a service has: a filter for seccomp. What is refused fails with EPERM. */
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "core/types.h"
#include "service_syscalls.h"

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#define NATIVE	0
#elif defined(__x86_64__)
#define NATIVE	AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define NATIVE	AUDIT_ARCH_AARCH64
#elif defined(__riscv) && __riscv_xlen == 64
#define NATIVE	AUDIT_ARCH_RISCV64
#elif defined(__powerpc64__)
#define NATIVE	AUDIT_ARCH_PPC64LE
#else
#define NATIVE	0
#endif

#define IS_X86		(NATIVE == AUDIT_ARCH_X86_64)
#define PROGRAM_MAX	512
#define X32		0x40000000	/* in numbers of system calls: another ABI of x86 */
#define REFUSE		(SECCOMP_RET_ERRNO | EPERM)
#define NO_CALL		(SECCOMP_RET_ERRNO | 38)	/* ENOSYS: as where the kernel lacks it */

/* A call: its number for programs such as ours, and for 32-bit ones on x86. 0: there is none. */
enum { OURS, I386, ABIS };

struct call {
	u32 number[ABIS];
	enum {
		NEVER,
		OWN,		/* the first argument must be our process, or 0 if @zero */
		SOME,		/* argument @arg must be none of @values */
	} rule;
	bool signals;		/* only to be looked at for the sake of signals */
	bool zero;
	u32 arg, values[2];
};

static const struct call calls[] = {
	{ .number = { SYS_socket, 359 } },
	{ .number = { 0, 102 }, .rule = SOME, .arg = 0, .values = { 1, 1 } },	/* socketcall: socket */
	{ .number = { 425, 425 } },		/* io_uring_setup: it has sockets, too */
	{ .number = { SYS_ptrace, 26 } },
	{ .number = { SYS_process_vm_readv, 347 } },
	{ .number = { SYS_process_vm_writev, 348 } },
	{ .number = { 440, 440 } },		/* process_madvise */
	{ .number = { 438, 438 } },		/* pidfd_getfd */
	{ .number = { SYS_kcmp, 349 } },
	{ .number = { SYS_perf_event_open, 336 } },
	{ .number = { SYS_bpf, 357 } },
	{ .number = { SYS_userfaultfd, 374 } },
	{ .number = { SYS_add_key, 286 } },
	{ .number = { SYS_request_key, 287 } },
	{ .number = { SYS_keyctl, 288 } },
	{ .number = { SYS_open_by_handle_at, 342 } },
	{ .number = { SYS_prlimit64, 340 }, .rule = OWN, .zero = true },
	{ .number = { SYS_ioctl, 54 }, .rule = SOME, .arg = 1, .values = { TIOCSTI, TIOCLINUX } },
	{ .number = { SYS_kill, 37 }, .rule = OWN, .signals = true },
	{ .number = { SYS_tkill, 238 }, .rule = OWN, .signals = true },
	{ .number = { SYS_tgkill, 270 }, .rule = OWN, .signals = true },
	{ .number = { SYS_rt_sigqueueinfo, 178 }, .rule = OWN, .signals = true },
	{ .number = { SYS_rt_tgsigqueueinfo, 335 }, .rule = OWN, .signals = true },
	{ .number = { 424, 424 }, .signals = true },	/* pidfd_send_signal */
	{ .number = { SYS_fcntl, 55 }, .rule = SOME, .signals = true, .arg = 1, .values = { F_SETOWN, F_SETOWN_EX } },
	{ .number = { 0, 221 }, .rule = SOME, .signals = true, .arg = 1, .values = { F_SETOWN, F_SETOWN_EX } },
};

struct program {
	struct sock_filter code[PROGRAM_MAX];
	u32 len;
};

static void add(struct program *p, u16 code, u32 k, u8 yes, u8 no)
{
	p->code[p->len++] = (struct sock_filter){ code, yes, no, k };
}

static void load(struct program *p, size_t offset)
{
	add(p, BPF_LD | BPF_W | BPF_ABS, offset, 0, 0);
}

static void ret(struct program *p, u32 what)
{
	add(p, BPF_RET | BPF_K, what, 0, 0);
}

/* Its number is loaded. Of an argument the low half counts, which comes first: these are ints. */
static void add_call(struct program *p, const struct call *c, u32 number)
{
	const u32 values[] = {
		c->rule == OWN ? (u32)getpid() : c->values[0],
		c->rule == OWN ? (c->zero ? 0 : (u32)getpid()) : c->values[1],
	};

	add(p, BPF_JMP | BPF_JEQ | BPF_K, number, 0, c->rule == NEVER ? 1 : 5);
	if (c->rule == NEVER) {
		ret(p, REFUSE);
		return;
	}
	load(p, offsetof(struct seccomp_data, args[c->arg]));
	add(p, BPF_JMP | BPF_JEQ | BPF_K, values[0], 2, 0);
	add(p, BPF_JMP | BPF_JEQ | BPF_K, values[1], 1, 0);
	ret(p, c->rule == OWN ? REFUSE : SECCOMP_RET_ALLOW);
	ret(p, c->rule == OWN ? SECCOMP_RET_ALLOW : REFUSE);
}

static void add_calls(struct program *p, u32 abi, bool signals)
{
	u32 i;

	load(p, offsetof(struct seccomp_data, nr));
	if (abi == OURS && IS_X86) {
		add(p, BPF_JMP | BPF_JGE | BPF_K, X32, 0, 1);
		ret(p, NO_CALL);
	}
	for (i = 0; i < ARRAY_SIZE(calls); i++)
		if (calls[i].number[abi] && (signals || !calls[i].signals))
			add_call(p, &calls[i], calls[i].number[abi]);
	ret(p, SECCOMP_RET_ALLOW);
}

int pbft_limit_syscalls(bool signals)
{
	struct program p = { .len = 0 };
	struct sock_fprog prog = { .filter = p.code };
	u32 other;

	if (!NATIVE)
		return -EOPNOTSUPP;
	load(&p, offsetof(struct seccomp_data, arch));
	add(&p, BPF_JMP | BPF_JEQ | BPF_K, NATIVE, 1, 0);
	other = p.len;
	add(&p, BPF_JMP | BPF_JA, 0, 0, 0);
	add_calls(&p, OURS, signals);
	p.code[other].k = p.len - other - 1;
	if (IS_X86) {
		add(&p, BPF_JMP | BPF_JEQ | BPF_K, AUDIT_ARCH_I386, 1, 0);
		ret(&p, NO_CALL);
		add_calls(&p, I386, signals);
	} else {
		ret(&p, NO_CALL);
	}
	prog.len = p.len;
	/* not seccomp(): that is not on the lists of service managers */
	return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &prog) ? -errno : 0;
}
