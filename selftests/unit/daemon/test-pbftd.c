// SPDX-License-Identifier: GPL-2.0
/*
 * The daemon as a user runs it: four processes of pbftd --userspace on
 * loopback, each with its database, that are killed, restarted, emptied.
 *
 *	unit-pbftd [path of pbftd]
 *
 * The default is the pbftd in $PBFT_BIN, or in build/bin.
 */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <json-c/json.h>
#include <pbft/kv.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../replicas.h"
#include "../tap.h"

#define N	4
#define MS	1000000ull

static struct test_cluster tc;
static struct pbft_client *client;
static char *pbftd;
static char top[64];
static pid_t pids[N];

/* ---- files ---------------------------------------------------------------------- */

static int remove_one(const char *path, const struct stat *sb, int type,
		      struct FTW *ftw)
{
	return remove(path);
}

static void clean_up(void)
{
	u32 i;

	for (i = 0; i < N; i++)
		if (pids[i] > 0) {
			kill(pids[i], SIGKILL);
			waitpid(pids[i], NULL, 0);
		}
	if (top[0] && !getenv("KEEP"))
		nftw(top, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static const char *path_of(const char *what, u32 i)
{
	static char path[32][128];
	static int turn;

	turn = (turn + 1) % 32;
	snprintf(path[turn], sizeof(path[turn]), "%s/%s%u", top, what, i);
	return path[turn];
}

static bool write_text(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	bool good = fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text);

	if (fd >= 0)
		close(fd);
	return good;
}

static bool write_files(void)
{
	char key[PBFT_KEY_TEXT_LEN + 2];
	bool good = write_text(path_of("cluster", 0), tc.text);
	u32 i;

	for (i = 0; i < N; i++) {
		pbft_key_to_text(key, tc.keys[i]);
		strcat(key, "\n");
		good &= write_text(path_of("key", i), key);
	}
	return good;
}

/* ---- processes --------------------------------------------------------------------- */

static pid_t spawn_to(const char *const argv[], const char *out, const char *err)
{
	pid_t pid = fork();

	if (!pid) {
		dup2(open(out, O_WRONLY | O_CREAT | O_APPEND, 0600), 1);
		dup2(open(err, O_WRONLY | O_CREAT | O_APPEND, 0600), 2);
		execv(pbftd, (char *const *)argv);
		_exit(127);
	}
	return pid;
}

static pid_t spawn(const char *const argv[], const char *out)
{
	return spawn_to(argv, out, out);
}

static void start(u32 i, bool genesis, const char *more)
{
	const char *argv[] = {
		"pbftd", "--userspace", "-c", path_of("cluster", 0),
		"-k", path_of("key", i), "--db", path_of("db", i),
		"--status", path_of("status", i), "--journal-mode", "none",
		genesis ? "--genesis" : more, more, NULL
	};

	unlink(path_of("status", i));
	pids[i] = spawn(argv, path_of("log", i));
}

static int stop(u32 i, int sig)
{
	int status = -1;

	kill(pids[i], sig);
	waitpid(pids[i], &status, 0);
	pids[i] = 0;
	return status;
}

/* Run a program until it exits, with its output in *@text. Return the exit status. */
static int run_to_end(const char *const argv[], char *text, size_t size)
{
	const char *out = path_of("out", 9);
	int status, fd;
	ssize_t n;
	pid_t pid;

	unlink(out);
	pid = spawn(argv, out);
	waitpid(pid, &status, 0);
	fd = open(out, O_RDONLY);
	n = read(fd, text, size - 1);
	text[n > 0 ? n : 0] = 0;
	close(fd);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

/* ---- status --------------------------------------------------------------------------- */

struct state {
	u64 view, last_exec, h;
	bool pending, mute, fetching;
	char chain[65];
	u64 installed, replayed;
};

static u64 get(struct json_object *o, const char *key)
{
	return json_object_get_int64(json_object_object_get(o, key));
}

static bool read_status(u32 i, struct state *s)
{
	struct json_object *o = json_object_from_file(path_of("status", i));

	memset(s, 0, sizeof(*s));
	if (!o)
		return false;
	s->view = get(o, "view");
	s->last_exec = get(o, "last_exec");
	s->h = get(o, "h");
	s->pending = get(o, "pending");
	s->mute = get(o, "mute");
	s->fetching = get(o, "fetching");
	s->installed = get(json_object_object_get(o, "state_transfer"),
			   "installed");
	s->replayed = get(json_object_object_get(o, "journal"), "replayed");
	snprintf(s->chain, sizeof(s->chain), "%s",
		 json_object_get_string(json_object_object_get(o, "chain")));
	json_object_put(o);
	return true;
}

/* Wait up to @limit ns until replica @i votes and is at most four batches behind replica @than. */
static bool caught_up(u32 i, u32 than, u64 limit)
{
	u64 end = now_ns() + limit;
	struct state s, t;

	while (now_ns() < end) {
		if (read_status(i, &s) && read_status(than, &t) && !s.mute &&
		    !s.pending && !s.fetching && s.last_exec &&
		    s.last_exec + 4 >= t.last_exec)
			return true;
		usleep(50000);
	}
	diag("replica %u: view %llu exec %llu (replica %u: %llu)%s%s%s", i,
	     (unsigned long long)s.view, (unsigned long long)s.last_exec, than,
	     (unsigned long long)t.last_exec, s.mute ? " mute" : "",
	     s.pending ? " pending" : "", s.fetching ? " fetching" : "");
	return false;
}

/* ---- the client -------------------------------------------------------------------------- */

static u32 answered, bad;

static void on_done(void *arg, int err, u8 status, const void *result, u32 len)
{
	answered++;
	if (err || status != PBFT_ST_OK || !len || *(const u8 *)result != PBFT_KV_OK)
		bad++;
}

/*
 * Return the byte that fills the value of key @k. It is never NUL, which --dump-records cannot
 * print.
 */
static u8 filler(u32 k)
{
	return 1 + k % 255;
}

static bool put_many(u32 from, u32 count, u32 vlen)
{
	static u8 op[PBFT_OP_MAX], value[PBFT_KV_VALUE_MAX];
	u64 end = now_ns() + 120000 * MS;
	u32 sent = 0;
	char key[32];
	int klen, len;

	answered = 0;
	bad = 0;
	while (answered < count && now_ns() < end) {
		while (sent < count) {
			klen = snprintf(key, sizeof(key), "key-%u", from + sent);
			memset(value, filler(from + sent), vlen);
			len = pbft_kv_put(op, sizeof(op), key, klen, value, vlen);
			if (pbft_client_submit(client, op, len, 0, on_done, NULL))
				break;
			sent++;
		}
		pbft_client_poll(client, 10 * MS);
	}
	return answered == count && !bad;
}

static bool value_is(u32 k, u32 vlen)
{
	u8 op[300], status, *r;
	void *result;
	char key[32];
	u32 len;
	int klen = snprintf(key, sizeof(key), "key-%u", k);
	bool good;

	if (pbft_client_call(client, op, pbft_kv_get(op, sizeof(op), key, klen),
			     60000 * MS, &status, &result, &len))
		return false;
	r = result;
	good = status == PBFT_ST_OK && len == 5 + vlen && r[0] == PBFT_KV_OK &&
	       (!vlen || r[5] == filler(k));
	free(result);
	return good;
}

static void test_start(void)
{
	u32 i;

	ok(test_cluster_make(&tc, N, "Timeout = 500ms\nHeartbeat = 100ms\nCheckpointInterval = 8\nWindow = 16\nEncrypt = no\n") &&
	   write_files(), "the cluster file and the key files are written");
	for (i = 0; i < N; i++)
		start(i, true, NULL);
	ok(!pbft_client_open(&client, &tc.cluster, TEST_CLIENT, tc.client_keys[0]),
	   "a client opens");
	ok(put_many(0, 500, 100) && value_is(7, 100) && value_is(499, 100),
	   "500 values are stored, and two are read back");
	ok(put_many(500, 20, 50000) && value_is(519, 50000),
	   "20 large values are stored, and one is read back");
	for (i = 0; i < N; i++)
		ok(caught_up(i, 0, 20000 * MS), "replica %u has caught up", i);
}

static void test_killed(void)
{
	struct state s;

	stop(3, SIGKILL);
	ok(put_many(520, 300, 100), "writes succeed after a replica is killed");
	start(3, false, NULL);
	ok(caught_up(3, 0, 60000 * MS),
	   "the killed replica restarts with its database and catches up");

	ok(WIFEXITED(stop(2, SIGTERM)), "a replica exits on SIGTERM");
	if (rename(path_of("db", 2), path_of("gone", 2)))
		diag("cannot move the database");
	ok(put_many(1000, 300, 1000), "writes succeed while a replica is stopped");
	start(2, false, NULL);
	ok(caught_up(2, 0, 60000 * MS) && read_status(2, &s) && s.installed,
	   "a replica that restarts without a database fetches the state");

	stop(0, SIGKILL);
	ok(put_many(2000, 100, 100) && value_is(2099, 100) && value_is(1, 100),
	   "writes and reads succeed after the primary is killed");
	ok(read_status(1, &s) && s.view > 0,
	   "the replicas have changed the view after the primary was killed");
	start(0, false, "--check");
	ok(caught_up(0, 1, 60000 * MS), "the former primary restarts with --check and catches up");
	ok(put_many(3000, 200, 100), "writes succeed with all four replicas running again");
}

static void dump(u32 i, char *text, size_t size)
{
	const char *argv[] = { "pbftd", "--dump-head", "--db", path_of("db", i), NULL };

	if (run_to_end(argv, text, size))
		diag("%s", text);
}

static void test_end(void)
{
	char text[N][1024], *root;
	u32 i, same = 0;

	for (i = 0; i < N; i++)
		caught_up(i, (i + 1) % N, 20000 * MS);
	dump(0, text[0], sizeof(text[0]));
	ok(strstr(text[0], "seq ") && strstr(text[0], "\nroot "),
	   "the head of a database in use can be read");
	for (i = 0; i < N; i++) {
		int status = stop(i, SIGTERM);

		ok(WIFEXITED(status) && !WEXITSTATUS(status),
		   "replica %u stops on a signal", i);
	}
	for (i = 0; i < N; i++) {
		dump(i, text[i], sizeof(text[i]));
		root = strstr(text[i], "root ");
		same += root && strstr(text[0], root);
	}
	ok(same == N, "all databases have the same state");
	if (same != N)
		for (i = 0; i < N; i++)
			diag("%s", text[i]);
}

static void refused(const char *what, const char *message, int code,
		    const char *const argv[])
{
	char text[1024];
	int rc = run_to_end(argv, text, sizeof(text));

	ok(rc == code && strstr(text, message), "%s", what);
	diag("%.*s", (int)strcspn(text, "\n"), text);
}

/*
 * Flip a bit in the value of @key, which is filled with @value, in every copy that the database
 * file holds.
 */
static bool spoil(const char *db, const char *key, u8 value)
{
	char path[160], entry[64];
	int len = snprintf(entry, sizeof(entry), "%s", key), fd;
	struct stat sb;
	u8 *map, *at;
	u32 count = 0;

	memset(entry + len, value, 16);
	snprintf(path, sizeof(path), "%s/data.mdb", db);
	fd = open(path, O_RDWR);
	if (fd < 0 || fstat(fd, &sb))
		return false;
	map = mmap(NULL, sb.st_size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (map == MAP_FAILED)
		return false;
	for (at = map; (at = memmem(at, map + sb.st_size - at, entry, len + 16)); count++)
		at[len] ^= 1;
	munmap(map, sb.st_size);
	return count;
}

#define RUN(...) ((const char *const []){ "pbftd", __VA_ARGS__, NULL })

static void test_damage(void)
{
	const char *db = path_of("db", 1);
	char text[1024];

	ok(!run_to_end(RUN("--dump-head", "--check", "--db", db), text, sizeof(text)) &&
	   strstr(text, "root "), "--check passes an intact database");
	ok(spoil(db, "key-7", filler(7)), "the test flips a bit of a stored value");
	refused("--check finds the flipped bit", "a page does not match its digest", 1,
		RUN("--dump-head", "--check", "--db", db));
}

static bool record_is_right(const char *key, const char *value)
{
	const u32 k = strlen(key) > 4 ? atoi(key + 4) : 0;
	const size_t len = strlen(value);

	return len && (u8)value[0] == (u8)filler(k) && !memcmp(value, value + 1, len - 1);
}

/*
 * Run pbftd --dump-records on @db. Expect @count correct records and the exit status @code, which
 * is 1 if pbftd had to omit a record that contains a NUL.
 */
static void test_records(const char *db, u32 count, int code)
{
	const char *out = path_of("records", code);
	char *key = NULL, *value = NULL;
	size_t key_size, value_size;
	u32 found = 0, right = 0;
	FILE *f;
	int status = -1;

	waitpid(spawn_to(RUN("--dump-records", "--db", db), out, path_of("errs", 0)), &status, 0);
	ok(WIFEXITED(status) && WEXITSTATUS(status) == code,
	   "--dump-records exits with the right status for a stopped daemon's records%s",
	   code ? ", one of which has a NUL" : "");
	f = fopen(out, "r");
	while (f && getdelim(&key, &key_size, 0, f) > 0 && getdelim(&value, &value_size, 0, f) > 0) {
		found++;
		right += record_is_right(key, value);
	}
	ok(found == count && right == count,
	   "--dump-records prints %u of %u records, %u of them correct", found, count, right);
	if (f)
		fclose(f);
	free(key);
	free(value);
}

static void test_refusals(void)
{
	const char *c = path_of("cluster", 0), *k0 = path_of("key", 0);
	const char *k1 = path_of("key", 1), *db0 = path_of("db", 0);
	const char *journal = path_of("journal", 0);

	refused("pbftd refuses another replica's database", "belongs to replica 0", 1,
		RUN("--userspace", "-c", c, "-k", k1, "--db", db0));
	refused("pbftd refuses a key that does not match --self", "not the one of replica 0", 1,
		RUN("--userspace", "-c", c, "-k", k1, "--self", "0", "--db", db0));
	refused("pbftd refuses --genesis with an old database", "without --genesis", 1,
		RUN("--userspace", "-c", c, "-k", k0, "--db", db0, "--genesis",
		    "--journal", journal));
	ok(access(journal, F_OK), "a refused --genesis leaves no journal behind");
	ok(write_text(journal, "") && !truncate(journal, 16 << 20),
	   "the test creates a blank journal");
	refused("a refused --genesis with a blank journal says to remove or zero the journal",
		"remove the journal, or zero its device, and start without", 1,
		RUN("--userspace", "-c", c, "-k", k0, "--db", db0, "--genesis",
		    "--journal", journal));
	unlink(journal);
	refused("pbftd reports a missing cluster file", "nowhere", 1,
		RUN("--userspace", "-c", "/nowhere", "-k", k0, "--db", db0));
	refused("pbftd requires --db", "--db is missing", 2,
		RUN("--userspace", "-c", c, "-k", k0));
	refused("pbftd refuses --userspace together with -i", "either", 2,
		RUN("--userspace", "-i", "x", "-c", c, "-k", k0, "--db", db0));
	refused("pbftd refuses an invalid value for --sync",
		"is not checkpoint or always", 2, RUN("--sync", "sometimes"));
	refused("pbftd refuses --tentative together with --sync always", "not both", 2,
		RUN("--userspace", "-c", c, "-k", k0, "--db", db0, "--tentative",
		    "--sync", "always"));
	refused("pbftd refuses --journal-mode sync without --journal or --db", "--journal-mode", 2,
		RUN("--userspace", "-c", c, "-k", k0, "--service=null", "--journal-mode", "sync"));
	refused("pbftd refuses --journal-size without --journal or --db", "--journal-size", 2,
		RUN("--userspace", "-c", c, "-k", k0, "--service=null", "--journal-size", "64M"));
	refused("pbftd refuses --journal together with --journal-mode none",
		"--journal-mode none contradicts", 2,
		RUN("--userspace", "-c", c, "-k", k0, "--db", db0, "--journal",
		    journal, "--journal-mode", "none"));
	refused("pbftd refuses --journal-mode for a kernel instance", "see pbftctl", 2,
		RUN("-i", "x", "--db", db0, "--journal-mode", "sync"));
	refused("pbftd refuses --lax-key for a kernel instance",
		"see pbftctl", 2, RUN("-i", "x", "--db", db0, "--lax-key"));
}

static pid_t pid_in(const char *path)
{
	char text[16] = "";
	int fd = open(path, O_RDONLY);

	if (fd >= 0 && read(fd, text, sizeof(text) - 1) < 0)
		text[0] = 0;
	close(fd);
	return atoi(text);
}

static void test_pidfile(void)
{
	char file[80], option[96], cluster[80], db[80];
	u64 end = now_ns() + 20000 * MS;

	snprintf(file, sizeof(file), "%s", path_of("pid", 0));
	snprintf(option, sizeof(option), "--pidfile=%s", file);
	snprintf(cluster, sizeof(cluster), "%s", path_of("cluster", 0));
	snprintf(db, sizeof(db), "%s", path_of("db", 0));
	start(0, false, option);
	while (!pid_in(file) && now_ns() < end)
		usleep(10000);
	refused("a second daemon of the same replica fails to start", "cannot listen", 1,
		RUN("--userspace", "-c", cluster, "-k", path_of("key", 0), "--db", db, option,
		    "--journal-mode", "none"));
	refused("a daemon of another replica refuses a pidfile that is in use",
		"has this pidfile", 1,
		RUN("--userspace", "-c", cluster, "-k", path_of("key", 2), "--db",
		    path_of("db", 2), option, "--journal-mode", "none"));
	ok(pid_in(file) == pids[0],
	   "the refused daemons leave the running daemon's pidfile intact");
	ok(WIFEXITED(stop(0, SIGTERM)) && access(file, F_OK),
	   "the daemon removes its pidfile when it exits");
}

/* Count the occurrences of this text in the log of replica @i. */
static u32 count_in_log(u32 i, const char *words)
{
	static char text[1 << 20];
	int fd = open(path_of("log", i), O_RDONLY);
	ssize_t n = read(fd, text, sizeof(text) - 1);
	u32 count = 0;
	char *at;

	close(fd);
	text[n > 0 ? n : 0] = 0;
	for (at = text; (at = strstr(at, words)); at++)
		count++;
	return count;
}

static void test_status_lost(void)
{
	static const char words[] = "cannot write the status: No such file or directory";
	u64 end = now_ns() + 20000 * MS;

	start(0, false, "--status=/nowhere/status");
	while (!count_in_log(0, words) && now_ns() < end)
		usleep(10000);
	usleep(600000);		/* let the daemon fail to write the file twice more */
	stop(0, SIGTERM);
	ok(count_in_log(0, words) == 1, "a status file that cannot be written is logged once");
}

static void start_with_journal(u32 i)
{
	const char *argv[] = {
		"pbftd", "--userspace", "-c", path_of("cluster", 0),
		"-k", path_of("key", i), "--db", path_of("other-db", i),
		"--status", path_of("status", i), "--sync", "checkpoint",
		"--journal", path_of("journal", i), "--journal-size", "16M",
		/* --genesis is safe at every start: it is ignored if the journal has records. */
		"--genesis", NULL
	};

	unlink(path_of("status", i));
	pids[i] = spawn(argv, path_of("log", i));
}

static u32 count_restored(void)
{
	struct state s;
	u32 i, count = 0;

	for (i = 0; i < N; i++)
		count += read_status(i, &s) && !s.mute && s.replayed;
	return count;
}

static bool put_zeros(void)
{
	static const u8 zeros[4];
	u8 op[64], status;
	void *result;
	u32 len;

	if (pbft_client_call(client, op, pbft_kv_put(op, sizeof(op), "zeros", 5, zeros, 4),
			     60000 * MS, &status, &result, &len))
		return false;
	free(result);
	return status == PBFT_ST_OK;
}

/*
 * Kill all replicas at once. Their databases are durable only up to the last checkpoint, so the
 * journals must preserve the acknowledged writes after it.
 */
static void test_all_killed(void)
{
	u32 i;

	for (i = 0; i < N; i++)
		start_with_journal(i);
	/* Open a new client, because the new cluster does not know the old client's session. */
	pbft_client_close(client);
	ok(!pbft_client_open(&client, &tc.cluster, TEST_CLIENT + 1, tc.client_keys[1]),
	   "another client opens");
	ok(put_zeros() && put_many(0, 400, 100), "a new cluster with journals accepts writes");
	for (i = 0; i < N; i++)
		stop(i, SIGKILL);
	for (i = 0; i < N; i++)
		start_with_journal(i);
	ok(put_many(400, 100, 100), "writes succeed after all replicas are killed and restarted");
	for (i = 0; i < N; i++)
		ok(caught_up(i, (i + 1) % N, 60000 * MS),
		   "replica %u has caught up after the restart of all", i);
	ok(count_restored() == N, "all replicas have replayed their journals and vote");
	for (i = 0; i < 400 && value_is(i, 100); i++)
		;
	ok(i == 400, "all acknowledged writes survive the killing of all replicas");
	for (i = 0; i < N; i++)
		ok(WIFEXITED(stop(i, SIGTERM)), "replica %u stops on a signal", i);
}

int main(int argc, char **argv)
{
	if (argc > 1)
		pbftd = argv[1];
	else if (asprintf(&pbftd, "%s/pbftd", getenv("PBFT_BIN") ?: "build/bin") < 0)
		return 1;
	snprintf(top, sizeof(top), "/tmp/pbft-pbftd-XXXXXX");
	if (access(pbftd, X_OK) || !mkdtemp(top)) {
		printf("Bail out! no %s, or no room for files\n", pbftd);
		return 1;
	}
	atexit(clean_up);
	test_start();
	test_killed();
	test_end();
	test_records(path_of("db", 0), 1420, 0);
	test_damage();
	test_refusals();
	test_pidfile();
	test_status_lost();
	test_all_killed();
	test_records(path_of("other-db", 0), 500, 1);
	pbft_client_close(client);
	pbft_cluster_free(&tc.cluster);
	return done_testing();
}
