// SPDX-License-Identifier: GPL-2.0
/*
 * Tests pbftctl against a mock kernel: what happens to the journal file when the kernel refuses to
 * bring an instance up, when commands stop waiting, and what syncconf --dry-run reports.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/journal/journal.h"
#include "lib/netlink/netlink.h"
#include "../tap.h"

#define RUN(...)	((const char *const []) { "pbftctl", __VA_ARGS__, NULL })

int __real_main(int argc, char **argv);
int __wrap_main(int argc, char **argv);

static char dir[] = "/tmp/pbft-ctl-XXXXXX";
static char output[4096];		/* output of the last pbftctl */

/* ---- the mock kernel, which replaces the netlink library --------------------------- */

struct pbft_nl {
	int fd;
};

static struct {
	/* Result of the UP command; with @keeps, UP also keeps the journal open. */
	int up;
	bool keeps;
	u32 gets;		/* number of further GET commands that report a running recovery */
	u32 state, recovery;
	const char *conf;	/* the cluster file of the instance */
} kernel;

int pbft_nl_connect(struct pbft_nl **nl, const char *path, bool events, char *err, size_t errlen)
{
	static struct pbft_nl one = { .fd = -1 };

	*nl = &one;
	return 0;
}

/* No event ever arrives. */
int pbft_nl_events_recv(struct pbft_nl *nl, pbft_nl_event_fn fn, void *arg)
{
	return 0;
}

void pbft_nl_close(struct pbft_nl *nl)
{
}

int pbft_nl_fd(const struct pbft_nl *nl)
{
	return nl->fd;
}

const char *pbft_nl_error(const struct pbft_nl *nl)
{
	return "refused";
}

int pbft_nl_up(struct pbft_nl *nl, const char *name, const struct pbft_nl_up *up)
{
	if (kernel.keeps && dup(up->journal_fd) < 0)
		return -errno;
	return kernel.up;
}

int pbft_nl_get(struct pbft_nl *nl, const char *name, struct pbft_nl_instance **out)
{
	struct pbft_nl_instance *in = calloc(1, sizeof(*in));
	bool runs = kernel.gets;

	if (!in)
		return -ENOMEM;
	kernel.gets -= runs;
	in->st.state = runs ? PBFT_STATE_UP : kernel.state;
	in->st.recovery.state = runs ? PBFT_RECOVERY_RUNNING : kernel.recovery;
	if (kernel.conf && pbft_cluster_load(&in->cluster, kernel.conf, output, sizeof(output)))
		abort();
	*out = in;
	return 0;
}

void pbft_nl_instance_free(struct pbft_nl_instance *list)
{
	pbft_cluster_free(&list->cluster);
	free(list);
}

int pbft_nl_set(struct pbft_nl *nl, const char *name, const struct pbft_nl_setup *setup)
{
	return 0;
}

int pbft_nl_set_key(struct pbft_nl *nl, const char *name, u8 key_id)
{
	return 0;
}

int pbft_nl_recover(struct pbft_nl *nl, const char *name)
{
	return 0;
}

int pbft_nl_step_down(struct pbft_nl *nl, const char *name, bool leaving)
{
	return 0;
}

int pbft_nl_force_checkpoint(struct pbft_nl *nl, const char *name)
{
	return 0;
}

int pbft_nl_reload(struct pbft_nl *nl, const char *name)
{
	return -EOPNOTSUPP;
}

int pbft_nl_health_query(struct pbft_nl *nl, const char *name, struct pbft_health_query *s,
			 bool ask)
{
	return -EOPNOTSUPP;
}

int pbft_nl_down(struct pbft_nl *nl, const char *name)
{
	return 0;
}

int pbft_nl_del(struct pbft_nl *nl, const char *name)
{
	return 0;
}

const char *pbft_nl_state_name(u32 state)
{
	return "state";
}

const char *pbft_nl_recovery_name(u32 state)
{
	return state == PBFT_RECOVERY_DONE ? "done" : "not done";
}

const char *pbft_nl_event_name(u32 event)
{
	return "event";
}

/* ---- running pbftctl, and the tests ------------------------------------------------ */

static char *path_of(const char *name)
{
	static char path[64];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	return path;
}

/* Run pbftctl in a child process. Return its exit status, or -1 if it hung or crashed. */
static int ctl(const char *const argv[])
{
	int argc = 0, status, fd = open(path_of("messages"), O_RDWR | O_CREAT | O_TRUNC, 0600);
	ssize_t n;
	pid_t pid;

	while (argv[argc])
		argc++;
	pid = fork();
	if (!pid) {
		alarm(20);
		dup2(fd, STDOUT_FILENO);
		dup2(fd, STDERR_FILENO);
		exit(__real_main(argc, (char **)argv));
	}
	waitpid(pid, &status, 0);
	n = pread(fd, output, sizeof(output) - 1, 0);
	output[n < 0 ? 0 : n] = 0;
	close(fd);
	diag("%.*s", (int)strcspn(output, "\n"), output);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static bool journal_is(off_t size)
{
	struct stat st;

	return (stat(path_of("j"), &st) ? -1 : st.st_size) == size;
}

static void test_up(void)
{
	char *j = strdup(path_of("j"));
	const char *const *up = RUN("up", "x", "--journal", j, "--journal-size", "16M");

	kernel.up = -ENOENT;
	ok(ctl(up) == 1 && journal_is(-1), "UP is refused: no journal is left");
	close(creat(j, 0600));
	ok(ctl(up) == 1 && journal_is(0), "a refused UP leaves an empty journal file empty");
	kernel.keeps = true;
	ok(ctl(up) == 1 && journal_is(PBFT_JOURNAL_MIN),
	   "a failed UP keeps the journal if the kernel holds it open");
	kernel.keeps = false;
	ok(ctl(up) == 1 && journal_is(PBFT_JOURNAL_MIN),
	   "a refused UP keeps a journal that existed before");
	unlink(j);
	kernel.up = 0;
	ok(!ctl(up) && journal_is(PBFT_JOURNAL_MIN), "a successful UP keeps the new journal");
	unlink(j);
	free(j);
}

static void test_recover(void)
{
	kernel.gets = 2;
	kernel.state = PBFT_STATE_UP;
	kernel.recovery = PBFT_RECOVERY_DONE;
	ok(!ctl(RUN("recover", "x", "--wait")) && strstr(output, "recovery done"),
	   "recover --wait returns when the recovery is done");
	kernel.state = PBFT_STATE_DOWN;
	kernel.recovery = PBFT_RECOVERY_NONE;
	ok(ctl(RUN("recover", "x", "--wait")) == 1 && strstr(output, "the instance went down"),
	   "recover --wait fails when the instance goes down");
	kernel.gets = 1000;
	ok(ctl(RUN("recover", "x", "--wait", "--timeout", "10ms")) == 3,
	   "recover --wait exits with status 3 at its timeout");
}

/*
 * pbftctl monitor must exit when its pipe's reader is gone, as with `| head -n 1`, even if no
 * further event arrives.
 */
static void test_reader_gone(void)
{
	const char *const *argv = RUN("monitor");
	int fd[2], status;
	char c = 0;
	pid_t pid;

	if (pipe(fd))
		abort();
	pid = fork();
	if (!pid) {
		alarm(20);
		close(fd[0]);
		dup2(fd[1], STDOUT_FILENO);
		close(fd[1]);
		exit(__real_main(2, (char **)argv));
	}
	close(fd[1]);
	while (c != '\n' && read(fd[0], &c, 1) == 1)
		;
	close(fd[0]);
	waitpid(pid, &status, 0);
	ok(c == '\n' && WIFEXITED(status) && !WEXITSTATUS(status), "monitor ends when its reader is gone");
}

/* Copy the cluster file @conf with the text @old replaced by @new. Return the path of the copy. */
static const char *changed(const char *conf, const char *old, const char *new)
{
	static char path[64];
	char line[300], *at;
	FILE *in = fopen(conf, "r"), *out;

	snprintf(path, sizeof(path), "%s/new.conf", dir);
	out = fopen(path, "w");
	while (in && out && fgets(line, sizeof(line), in)) {
		at = strstr(line, old);
		if (at)
			fprintf(out, "%.*s%s%s", (int)(at - line), line, new, at + strlen(old));
		else
			fputs(line, out);
	}
	fclose(in);
	fclose(out);
	return path;
}

static void test_dry_run(void)
{
	static const char *const refused[][3] = {
		{ "CheckpointInterval=8", "CheckpointInterval=16", "the checkpoint interval" },
		{ "Epoch=2", "Epoch=3", "replica 0: its keys" },
		{ "10.0.0.1:7000", "10.0.0.9:7000", "our own endpoint" },
	};
	char *conf = strdup(path_of("a.conf")), *keys = strdup(path_of("keys")), want[100];
	u32 i;

	ctl(RUN("genconf", "--replica", "0=10.0.0.1:7000,1=10.0.0.2:7000,2=10.0.0.3:7000,3=10.0.0.4:7000",
		"--set", "CheckpointInterval=8", "--set", "Window=32", "--set", "Epoch=2", "--keys", keys,
		"-o", conf));
	kernel.conf = conf;
	kernel.state = PBFT_STATE_UP;
	kernel.gets = 0;
	for (i = 0; i < ARRAY_SIZE(refused); i++) {
		snprintf(want, sizeof(want), "%s cannot change while up: bring it down first", refused[i][2]);
		ok(ctl(RUN("syncconf", "x", changed(conf, refused[i][0], refused[i][1]), "--dry-run")) == 1 &&
		   strstr(output, want),
		   "syncconf --dry-run refuses %s while the instance is up", refused[i][1]);
	}
	ok(!ctl(RUN("syncconf", "x", changed(conf, "10.0.0.2:7000", "10.0.0.9:7000"), "--dry-run")) &&
	   !strcmp(output, "~ replica 1\n"),
	   "syncconf --dry-run allows a change of another replica's endpoint");
	kernel.state = PBFT_STATE_DOWN;
	ok(!ctl(RUN("syncconf", "x", changed(conf, "Epoch=2", "Epoch=3"), "--dry-run")),
	   "syncconf --dry-run allows a change of the epoch while the instance is down");
	kernel.conf = NULL;
	unlink(path_of("new.conf"));
	unlink(conf);
	for (i = 0; i < 4; i++) {
		snprintf(want, sizeof(want), "%s/replica-%u.key", keys, i);
		unlink(want);
	}
	rmdir(keys);
	free(conf);
	free(keys);
}

int __wrap_main(int argc, char **argv)
{
	if (!mkdtemp(dir)) {
		printf("Bail out! no room for files\n");
		return 1;
	}
	test_up();
	test_recover();
	test_reader_gone();
	test_dry_run();
	unlink(path_of("messages"));
	rmdir(dir);
	return done_testing();
}
