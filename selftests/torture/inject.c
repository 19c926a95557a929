// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: injects faults into an unmodified pbftd or pbft-kv. The test controls the faults
 * while it runs, through a shared mapping of the file that TORTURE_CONTROL names.
 */
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <lmdb.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "inject.h"

#define CLIENT_HOST	1
#define TYPE_OFFSET	5	/* of the message type in a datagram */
#define TYPE_REQUEST	1
#define TOKEN		"value-"
#define TOKEN_LEN	16

enum cut {
	CONNECTED,
	CUT_AFTER_REQUEST,	/* change to CUT as soon as the client has sent a REQUEST */
	CUT,			/* all datagrams are lost */
};

static struct control none;
volatile struct control *control = &none;
static uint64_t random_state;

/* Call glibc's allocator by these names, because looking it up with dlsym() may itself allocate. */
void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);

static void detach(void)
{
	control = &none;
}

/* Write a backtrace to the daemon's log when it crashes. addr2line resolves the offsets. */
static void on_crash(int number)
{
	void *frames[32];

	detach();
	backtrace_symbols_fd(frames, backtrace(frames, 32), STDERR_FILENO);
	signal(number, SIG_DFL);
	raise(number);
}

/*
 * Initialize OpenSSL before any fault is injected, because 3.0 crashes if an allocation fails
 * during its initialization.
 */
static void initialize_libcrypto(void)
{
	EVP_KEYMGMT_free(EVP_KEYMGMT_fetch(NULL, "ED25519", NULL));
	EVP_KEYEXCH_free(EVP_KEYEXCH_fetch(NULL, "X25519", NULL));
	EVP_SIGNATURE_free(EVP_SIGNATURE_fetch(NULL, "ED25519", NULL));
	EVP_MD_free(EVP_MD_fetch(NULL, "SHA512", NULL));
	EVP_CIPHER_free(EVP_CIPHER_fetch(NULL, "AES-256-CTR", NULL));
	EVP_CIPHER_free(EVP_CIPHER_fetch(NULL, "AES-256-ECB", NULL));
	EVP_CIPHER_free(EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL));
	EVP_MAC_free(EVP_MAC_fetch(NULL, "SIPHASH", NULL));
}

static void __attribute__((constructor)) attach(void)
{
	const char *path = getenv("TORTURE_CONTROL");
	int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
	void *map = mmap(NULL, sizeof(*control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	if (map == MAP_FAILED)
		abort();
	close(fd);
	/*
	 * Inject no faults into child processes, such as the daemon's external service. Only
	 * pbftctl join --run passes this library on, because it becomes the daemon.
	 */
	if (strcmp(program_invocation_short_name, "pbftctl"))
		unsetenv("LD_PRELOAD");
	pthread_atfork(NULL, NULL, detach);
	signal(SIGSEGV, on_crash);
	signal(SIGABRT, on_crash);
	initialize_libcrypto();
	control = map;
	random_state = control->seed;
}

bool chance(int64_t rate)
{
	uint64_t x;

	if (!rate)
		return false;
	x = __atomic_add_fetch(&random_state, 0x9e3779b97f4a7c15, __ATOMIC_RELAXED);
	x = (x ^ x >> 32) * 0xd6e8feb86659fd93;
	return (x >> 32) % 1000000 < (uint64_t)rate;
}

static bool inject(int64_t rate, int error)
{
	if (!chance(rate))
		return false;
	__atomic_add_fetch(&control->injected, 1, __ATOMIC_RELAXED);
	errno = error;
	return true;
}

/* ---- a wrong wall clock ------------------------------------------------------------ */

int clock_gettime(clockid_t id, struct timespec *t)
{
	int err = REAL(clock_gettime)(id, t);

	if (!err && id == CLOCK_REALTIME)
		t->tv_sec += control->clock_offset;
	return err;
}

/* ---- failing allocations ----------------------------------------------------------- */

void *malloc(size_t size)
{
	return inject(control->alloc_rate, ENOMEM) ? NULL : __libc_malloc(size);
}

void *calloc(size_t count, size_t size)
{
	return inject(control->alloc_rate, ENOMEM) ? NULL : __libc_calloc(count, size);
}

void *realloc(void *old, size_t size)
{
	return size && inject(control->alloc_rate, ENOMEM) ? NULL : __libc_realloc(old, size);
}

/* ---- disk errors ------------------------------------------------------------------- */

static bool disk_fails(int fd)
{
	struct stat st;

	return control->disk_rate && fd > STDERR_FILENO && !fstat(fd, &st) &&
	       (S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)) &&
	       inject(control->disk_rate, control->disk_errno);
}

ssize_t write(int fd, const void *data, size_t len)
{
	return disk_fails(fd) ? -1 : REAL(write)(fd, data, len);
}

ssize_t writev(int fd, const struct iovec *iov, int count)
{
	return disk_fails(fd) ? -1 : REAL(writev)(fd, iov, count);
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t offset)
{
	return disk_fails(fd) ? -1 : REAL(pwrite)(fd, data, len, offset);
}

ssize_t pread(int fd, void *data, size_t len, off_t offset)
{
	if (control->disk_errno == EIO && disk_fails(fd))
		return -1;
	return REAL(pread)(fd, data, len, offset);
}

ssize_t pwritev2(int fd, const struct iovec *iov, int count, off_t offset, int flags)
{
	if (flags & RWF_DSYNC)
		delay_flush();
	return disk_fails(fd) ? -1 : REAL(pwritev2)(fd, iov, count, offset, flags);
}

int fsync(int fd)
{
	delay_flush();
	return disk_fails(fd) ? -1 : REAL(fsync)(fd);
}

int fdatasync(int fd)
{
	delay_flush();
	return disk_fails(fd) ? -1 : REAL(fdatasync)(fd);
}

/* ---- packet loss ------------------------------------------------------------------- */

/* Return the index into loss[] for @address, or 0, which has no loss, if it is not IPv4. */
static unsigned int host_of(const struct sockaddr_in *address)
{
	if (!address || address->sin_family != AF_INET)
		return 0;
	return ntohl(address->sin_addr.s_addr) % HOSTS;
}

/* Simulate the loss of a received datagram by setting its length to 0, so the replica drops it. */
int recvmmsg(int fd, struct mmsghdr *msg, unsigned int room, int flags, struct timespec *timeout)
{
	int count = REAL(recvmmsg)(fd, msg, room, flags, timeout);

	for (int i = 0; i < count; i++)
		if (control->cut == CUT || chance(control->loss[host_of(msg[i].msg_hdr.msg_name)]))
			msg[i].msg_len = 0;
	return delay_received(fd, msg, count, room);
}

/* Simulate the loss of replies on the sending side, because clients run without this library. */
int sendmmsg(int fd, struct mmsghdr *msg, unsigned int count, int flags)
{
	if (control->cut == CUT)
		return count;
	for (unsigned int i = 0; control->cut == CUT_AFTER_REQUEST && i < count; i++)
		if (((const uint8_t *)msg[i].msg_hdr.msg_iov->iov_base)[TYPE_OFFSET] == TYPE_REQUEST)
			control->cut = CUT;
	if (!control->loss[CLIENT_HOST] && !control->proposal_ms && !control->reply_ms)
		return REAL(sendmmsg)(fd, msg, count, flags);
	for (unsigned int i = 0; i < count; i++) {
		if (host_of(msg[i].msg_hdr.msg_name) == CLIENT_HOST &&
		    (chance(control->loss[CLIENT_HOST]) || delay_reply(fd, &msg[i].msg_hdr)))
			continue;
		if (delay_proposal(fd, &msg[i].msg_hdr))
			continue;
		if (REAL(sendmmsg)(fd, msg + i, 1, flags) < 0)
			return i ? (int)i : -1;
	}
	return count;
}

int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
	if (chance(control->loss[host_of(address.__sockaddr_in__)])) {
		errno = EHOSTUNREACH;
		return -1;
	}
	return REAL(connect)(fd, address, len);
}

/* ---- wrong results ---- */

struct versions {
	char latest[TOKEN_LEN], previous[TOKEN_LEN];
};

static struct versions *versions_of(const MDB_val *key)
{
	static struct versions table[1024];
	const unsigned char *bytes = key->mv_data;
	unsigned int hash = 0;

	for (size_t i = 0; i < key->mv_size; i++)
		hash = hash * 31 + bytes[i];
	return &table[hash % 1024];
}

/*
 * At random, replace *@value with the key's previous value. The daemon then sends a stale but
 * well-formed and authenticated result. Each value that the workloads write contains a token of
 * fixed length. Only the token is replaced, so the service's encoding need not be known here.
 */
void torture_make_stale(const MDB_val *key, MDB_val *value);
void torture_make_stale(const MDB_val *key, MDB_val *value)
{
	static char copies[64][128];
	static unsigned int next;
	struct versions *v;
	char *token, *copy;

	if (!control->stale_rate || value->mv_size > sizeof(copies[0]))
		return;
	token = memmem(value->mv_data, value->mv_size, TOKEN, strlen(TOKEN));
	if (!token || token + TOKEN_LEN > (char *)value->mv_data + value->mv_size)
		return;
	v = versions_of(key);
	if (memcmp(v->latest, token, TOKEN_LEN)) {
		memcpy(v->previous, v->latest, TOKEN_LEN);
		memcpy(v->latest, token, TOKEN_LEN);
	}
	if (!v->previous[0] || !inject(control->stale_rate, 0))
		return;
	copy = memcpy(copies[next++ % 64], value->mv_data, value->mv_size);
	memcpy(copy + (token - (char *)value->mv_data), v->previous, TOKEN_LEN);
	value->mv_data = copy;
}

/*
 * Inject stale values into LMDB lookups. This is for the previous release's pbftd, which reads
 * every value from LMDB. Skip it in the program stale-pbftd, which injects stale values in
 * pbft_op_get() instead.
 */
int mdb_get(MDB_txn *txn, MDB_dbi dbi, MDB_val *key, MDB_val *value)
{
	const int err = REAL(mdb_get)(txn, dbi, key, value);

	if (!err && strcmp(program_invocation_short_name, "stale-pbftd"))
		torture_make_stale(key, value);
	return err;
}
