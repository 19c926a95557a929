// SPDX-License-Identifier: GPL-2.0
/*
 * Commands need CAP_NET_ADMIN in the user namespace that owns the network namespace. An ordinary
 * user who creates both has it. The same user without the capability must be refused every
 * command, as must one who has it only in another user namespace. Run as root. Prints TAP.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/crypto/crypto.h"
#include "lib/netlink/priv.h"
#include "nl-spec.h"
#include "../../unit/tap.h"

#define USER_ID		1000

/* The exit status of a child process, which reports how its commands were treated. */
enum { ALLOWED, REFUSED, OTHER_ERROR, BROKEN };

static bool write_file(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);

	if (fd >= 0)
		close(fd);
	return good;
}

/* Become root of a new user namespace, and also unshare the namespaces in @flags. */
static bool enter_userns(int flags)
{
	char map[32];

	if (setresgid(USER_ID, USER_ID, USER_ID) ||
	    setresuid(USER_ID, USER_ID, USER_ID))
		return false;
	prctl(PR_SET_DUMPABLE, 1);
	if (unshare(CLONE_NEWUSER | flags))
		return false;
	snprintf(map, sizeof(map), "0 %d 1", USER_ID);
	return write_file("/proc/self/setgroups", "deny") &&
	       write_file("/proc/self/uid_map", map) &&
	       write_file("/proc/self/gid_map", map);
}

/* Send a command with at most the instance's name as an attribute, and return its error. */
static int command(struct pbft_nl *nl, u8 cmd, int flags)
{
	struct nl_msg *msg = pbft_nl_msg(nl, cmd, NLM_F_ACK | flags, 256);

	if (!msg)
		return -ENOMEM;
	/* A SET with a name would create an instance, which needs more: see create(). */
	if ((cmd != PBFT_CMD_SET && cmd <= PBFT_CMD_BIND) || cmd == PBFT_CMD_RECOVER)
		nla_put_string(msg, PBFT_A_NAME, "x");
	return pbft_nl_transact(nl, msg, NULL, NULL);
}

static int outcome(int err)
{
	return err == -EPERM ? REFUSED : ALLOWED;
}

/* Send every command. Return ALLOWED or REFUSED if all had that outcome, else OTHER_ERROR. */
static int try_all(void)
{
	struct pbft_nl *nl;
	char err[256];
	int all = -1, one;

	if (pbft_nl_open(&nl, err, sizeof(err)))
		return BROKEN;
	for (u8 cmd = PBFT_CMD_SET; cmd <= PBFT_CMD_MAX; cmd++) {
		if (cmd > PBFT_CMD_BIND && cmd != PBFT_CMD_RECOVER && !spec_from_daemon(cmd))
			continue;
		one = outcome(command(nl, cmd, 0));
		if (all >= 0 && one != all)
			return OTHER_ERROR;
		all = one;
	}
	if (outcome(command(nl, PBFT_CMD_GET, NLM_F_DUMP)) != all)
		return OTHER_ERROR;
	return all;
}

static int as_root_of_both(void)
{
	return enter_userns(CLONE_NEWNET) ? try_all() : BROKEN;
}

/*
 * Try all commands from a child of the user namespace that owns the network namespace. The process
 * has capabilities only in that child.
 */
static int as_root_below(void)
{
	if (!enter_userns(CLONE_NEWNET) || unshare(CLONE_NEWUSER))
		return BROKEN;
	return try_all();
}

static int as_root_of_another(void)
{
	return enter_userns(0) ? try_all() : BROKEN;
}

static int as_user(void)
{
	if (setresgid(USER_ID, USER_ID, USER_ID) ||
	    setresuid(USER_ID, USER_ID, USER_ID))
		return BROKEN;
	return try_all();
}

/* Send a complete configuration for the instance @name, and return the error. */
static int set(struct pbft_nl *nl, const char *name)
{
	char text[2048], key[PBFT_KEY_TEXT_LEN + 1], err[256];
	u8 private_key[4][32], public_key[32];
	struct pbft_cluster cluster;
	struct pbft_nl_setup setup = { .cluster = &cluster };
	int len = snprintf(text, sizeof(text), "[Cluster]\nId = 5\n");

	for (u32 i = 0; i < 4; i++) {
		pbft_genkey(private_key[i]);
		pbft_pubkey(public_key, private_key[i]);
		pbft_key_to_text(key, public_key);
		len += snprintf(text + len, sizeof(text) - len,
				"[Replica]\nId = %u\nPublicKey = %s\nEndpoint = 127.0.0.%u:7000\n",
				i, key, 1 + i);
	}
	if (pbft_cluster_parse(&cluster, "test", text, err, sizeof(err)))
		return -EINVAL;
	setup.private_key = private_key[0];
	return pbft_nl_set(nl, name, &setup);
}

static int create(void)
{
	struct pbft_nl *nl;
	char err[256];

	if (!enter_userns(CLONE_NEWNET) || pbft_nl_open(&nl, err, sizeof(err)))
		return BROKEN;
	return outcome(set(nl, "x"));
}

/* As real root, create an instance in the network namespace of the stopped process @owner. */
static bool provide(pid_t owner)
{
	struct pbft_nl *nl;
	char text[256];

	snprintf(text, sizeof(text), "/proc/%d/ns/net", owner);
	return !setns(open(text, O_RDONLY), CLONE_NEWNET) &&
	       !pbft_nl_open(&nl, text, sizeof(text)) && !set(nl, "x");
}

/*
 * As a user who is root only in a user namespace, configure and delete an instance that real root
 * has created there. Bringing it up must be refused.
 */
static int configure_provided(void)
{
	const struct pbft_nl_up up = { .genesis = true };
	struct pbft_nl *nl;
	char err[256];

	if (!enter_userns(CLONE_NEWNET) || raise(SIGSTOP) || pbft_nl_open(&nl, err, sizeof(err)))
		return BROKEN;
	if (set(nl, "x") || pbft_nl_set_key(nl, "x", 1) || pbft_nl_up(nl, "x", &up) != -EPERM ||
	    pbft_nl_down(nl, "x") != -EALREADY || pbft_nl_del(nl, "x"))
		return OTHER_ERROR;
	return ALLOWED;
}

static int configure(void)
{
	const pid_t owner = fork();
	bool provided;
	int status;

	if (!owner)
		_exit(configure_provided());
	if (owner < 0 || waitpid(owner, &status, WUNTRACED) < 0 || !WIFSTOPPED(status))
		return BROKEN;
	provided = provide(owner);
	kill(owner, SIGCONT);
	waitpid(owner, &status, 0);
	return provided && WIFEXITED(status) ? WEXITSTATUS(status) : BROKEN;
}

static void check(int (*child)(void), int wanted, const char *what)
{
	static const char * const names[] = {
		"allowed", "refused", "something else", "the test itself failed",
	};
	int status = -1;
	pid_t pid = fork();

	if (!pid)
		_exit(child());
	waitpid(pid, &status, 0);
	if (!ok(WIFEXITED(status) && WEXITSTATUS(status) == wanted, "%s", what))
		diag("%s", WIFEXITED(status) ? names[WEXITSTATUS(status) & 3] : "killed");
}

int main(void)
{
	check(try_all, ALLOWED, "root: no command is refused for lack of permission");
	check(as_user, REFUSED, "an ordinary user: every command is refused");
	check(as_root_of_both, ALLOWED,
	      "a user with own user and network namespaces passes the permission check");
	check(create, REFUSED, "that user cannot create an instance");
	check(configure, ALLOWED,
	      "that user can configure an instance that root has created, but not bring it up");
	check(as_root_of_another, REFUSED,
	      "root of a user namespace that does not own this one: every command is refused");
	check(as_root_below, REFUSED,
	      "root of a user namespace below the owner's: every command is refused");
	return done_testing();
}
