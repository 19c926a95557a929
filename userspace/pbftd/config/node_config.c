// SPDX-License-Identifier: GPL-2.0
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/crypto/key_file.h"
#include "lib/netlink/control_socket.h"
#include "lib/config/resolve.h"
#include "lib/crypto/crypto.h"
#include "lib/util/file.h"
#include "lib/log/log.h"
#include "node_config.h"

#define CLUSTER_FILE	"cluster.conf"
#define RUNNING_KEY	"running.key"
#define NEXT_KEY	"next.key"

struct path {
	char s[PATH_MAX];
};

static struct path in_dir(const char *dir, const char *name)
{
	struct path path;

	snprintf(path.s, sizeof(path.s), "%s/%s", dir, name);
	return path;
}

static int failed(struct pbft_node_config *p, const char *path, int rc)
{
	if (rc)
		snprintf(p->err, sizeof(p->err), "%.300s cannot be written: %s", path, strerror(-rc));
	return rc;
}

static int have_dir(const struct pbft_node_config *p)
{
	return mkdir(p->dir, 0700) ? 0 : pbft_file_sync_name(p->dir);
}

static int put(struct pbft_node_config *p, const char *path, const void *data, size_t len)
{
	return failed(p, path, have_dir(p) ?: pbft_file_replace(path, data, len));
}

/*
 * Derive our public signing key (SignKey) from the private @key. The SignKey identifies our entry
 * in a cluster file. Callers derive it once and keep it, so that a later libcrypto failure cannot
 * be mistaken for our removal from the cluster.
 */
static int derive_sign_key(struct pbft_node_config *p, u8 sign_key[32], const u8 key[32])
{
	const int rc = pbft_sign_key(sign_key, key);

	if (rc)
		snprintf(p->err, sizeof(p->err),
			 "cannot derive the SignKey: libcrypto lacks Ed25519, or is out of memory");
	return rc;
}

/* ---- opening --------------------------------------------------------------------------- */

#define refuse(p, rc, ...)	(snprintf((p)->err, sizeof((p)->err), __VA_ARGS__), rc)

/*
 * Does the private @key belong to a member of the cluster? Consult the cluster file given by -c or
 * the copy stored with the database, whichever is newer. Return 1, 0 or -errno.
 */
static int is_member_key(struct pbft_node_config *p, const u8 key[32])
{
	struct pbft_cluster *own;
	u8 sign_key[32];
	int ret = derive_sign_key(p, sign_key, key) ?:
		  pbft_cluster_open(&own, in_dir(p->dir, CLUSTER_FILE).s, p->err, sizeof(p->err));

	if (ret)
		return ret;
	ret = !!pbft_cluster_member(p->cluster->change > own->change ||
						    p->cluster->cfg.epoch > own->cfg.epoch ?
					    p->cluster :
					    own,
				    sign_key);
	pbft_cluster_close(own);
	return ret;
}

/* Load our private key from the key file or, if that has no member's key, from running.key. */
static int load_key(struct pbft_node_config *p)
{
	const struct path saved = in_dir(p->dir, RUNNING_KEY);
	const struct pbft_user_opts *u = &p->o->user;
	int ret = pbft_key_load_unshared(u->key_path, u->lax_key, p->key, p->err, sizeof(p->err));

	/* A file that others may read is refused in any case. */
	if (ret == -EACCES || !p->o->db || access(saved.s, F_OK))
		return ret;
	ret = ret ? 0 : is_member_key(p, p->key);
	if (ret)
		return min(ret, 0);
	pbft_log(LOG_NOTICE, "the key file %s does not have the key of any cluster member: using the copy of this replica's key in %s",
		 u->key_path, saved.s);
	return pbft_key_load(saved.s, true, p->key, p->err, sizeof(p->err));
}

static int load_next_key(struct pbft_node_config *p)
{
	int rc = pbft_key_load(in_dir(p->dir, NEXT_KEY).s, true, p->next_key, p->err, sizeof(p->err));

	/*
	 * The next key equals the current one if a crash interrupted the rotation before next.key
	 * was removed.
	 */
	p->has_next = !rc && memcmp(p->next_key, p->key, sizeof(p->key));
	if (rc)
		return rc == -ENOENT ? 0 : rc;
	return derive_sign_key(p, p->next_sign_key, p->next_key);
}

/*
 * Did somebody raise Epoch in the cluster file @given by hand? A genuine new epoch has new keys, so
 * a higher Epoch with only the old keys must be a manual edit. Switching to that epoch would
 * destroy the journal.
 */
static bool is_edited(const struct pbft_cluster *given, const struct pbft_cluster *own)
{
	for (u32 i = 0; i < given->n_replicas; i++)
		if (!pbft_cluster_member(own, given->replicas[i].sign_key))
			return false;
	return given->cfg.epoch > own->cfg.epoch;
}

/*
 * Choose between the cluster file stored with the database and the one given by -c. Use the -c file
 * only if it belongs to another cluster or to a later epoch. As an exception, keep the stored file
 * if the -c file is just one epoch ahead and we have already generated our key for that epoch
 * (next.key). We then enter that epoch in the normal way, through the certificate of the membership
 * change.
 */
static int load_own(struct pbft_node_config *p)
{
	const struct path path = in_dir(p->dir, CLUSTER_FILE);
	struct pbft_cluster *own;
	int rc;

	if (!p->o->db || access(path.s, F_OK))
		return 0;
	rc = load_next_key(p) ?: pbft_cluster_open(&own, path.s, p->err, sizeof(p->err));
	if (rc)
		return rc;
	p->founded = true;
	if (is_edited(p->cluster, own)) {
		pbft_cluster_close(own);
		return refuse(p, -EINVAL, "%s: its Epoch was raised by hand: use pbftctl apply, or a new database and journal",
			      p->o->user.cluster_path);
	}
	p->own = own->cfg.cluster == p->cluster->cfg.cluster &&
		 (own->cfg.epoch + p->has_next >= p->cluster->cfg.epoch);
	if (p->own)
		swap(p->cluster, own);
	pbft_cluster_close(own);
	pbft_given_file_check(p);
	/*
	 * We may have generated a key for the next epoch (next.key) and then missed several epochs.
	 * If we use the cluster file from the -c option, and it lists that key, rotate to the key
	 * now.
	 */
	if (!p->own && p->has_next && pbft_cluster_member(p->cluster, p->next_sign_key))
		return pbft_node_rotate_key(p) ?: pbft_node_drop_key(p);
	return 0;
}

static int find_self(struct pbft_node_config *p)
{
	const struct pbft_user_opts *u = &p->o->user;
	const struct pbft_node *node;
	u8 public_key[32];
	const int err = pbft_pubkey(public_key, p->key);

	if (err)
		return refuse(p, err, "%s: cannot compute the public key: %s", u->key_path,
			      strerror(-err));
	node = pbft_cluster_by_key(p->cluster, public_key);
	if (!pbft_has_admins(p)) {
		p->self = node;
		return u->self >= 0 || pbft_is_voter(p) ? 0 :
		       refuse(p, -EKEYREJECTED, "%s: the key does not belong to any replica in %s", u->key_path,
			      u->cluster_path);
	}
	if (derive_sign_key(p, p->sign_key, p->key))
		return -EIO;
	p->self = pbft_cluster_member(p->cluster, p->sign_key);
	if (p->self && !p->own && memcmp(p->self->public_key, public_key, sizeof(public_key)))
		return refuse(p, -EKEYREJECTED, "%s: replica %u has the SignKey of %s, but not its PublicKey: were the SignKeys given to pbftctl found in the order of the replicas?",
			      u->cluster_path, p->self->id, u->key_path);
	if (node && !p->self && !p->own)
		return refuse(p, -EKEYREJECTED, "%s: no replica has the SignKey of %s: pbftctl pubkey --sign prints it",
			      u->cluster_path, u->key_path);
	if (!u->journal)
		return refuse(p, -EINVAL, "a cluster file with an [Admin] section needs a journal, which records the start of each epoch: %s",
			      p->o->db ? "omit --journal-mode none" : "give --journal");
	return 0;
}

bool pbft_node_has_key_file(const struct pbft_node_config *p)
{
	struct stat sb;

	return !stat(p->o->user.key_path, &sb) && S_ISREG(sb.st_mode);
}

int pbft_node_open(struct pbft_node_config *p, const struct options *o)
{
	const struct pbft_user_opts *u = &o->user;

	p->o = o;
	if (o->db && snprintf(p->dir, sizeof(p->dir), "%s/" PBFT_MEMBERS_DIR, o->db) >= (int)sizeof(p->dir))
		return refuse(p, -ENAMETOOLONG, "--db: the name is too long");
	return pbft_cluster_open(&p->cluster, u->cluster_path, p->err, sizeof(p->err)) ?:
	       load_key(p) ?:
	       pbft_cluster_hides(p->cluster, p->key, p->err, sizeof(p->err)) ?:
	       load_own(p) ?: find_self(p);
}

void pbft_node_close(struct pbft_node_config *p)
{
	pbft_cluster_close(p->cluster);
	explicit_bzero(p, sizeof(*p));
}

int pbft_node_listen(struct pbft_node_config *p, const struct pbft_cluster *c,
		     const struct pbft_node *node, struct sockaddr_storage *addr)
{
	const char *wrong = pbft_listen_address(c, node, &p->o->user.listen, addr);

	return wrong ? refuse(p, -EINVAL, "%s", wrong) : 0;
}

/* ---- storing the cluster file and certificates --------------------------------------- */

int pbft_node_adopt(struct pbft_node_config *p, const struct pbft_cluster *c)
{
	const struct path path = in_dir(p->dir, CLUSTER_FILE);
	char *text = pbft_cluster_text(c);
	struct pbft_cluster *copy;
	int rc = text ? put(p, path.s, text, strlen(text)) : failed(p, path.s, -ENOMEM);

	rc = rc ?: pbft_cluster_copy(&copy, c, p->err, sizeof(p->err));
	free(text);
	if (rc)
		return rc;
	pbft_cluster_close(p->cluster);
	p->cluster = copy;
	p->own = true;
	p->founded = true;
	p->self = pbft_cluster_member(copy, p->sign_key);
	pbft_given_file_check(p);
	return 0;
}

int pbft_node_release(struct pbft_node_config *p, bool released)
{
	const struct path path = in_dir(p->o->db, PBFT_RELEASED_FILE);

	if (released == !access(path.s, F_OK))
		return 0;
	if (released)
		return put(p, path.s, "", 0);
	return failed(p, path.s, unlink(path.s) ? -errno : pbft_file_sync_name(path.s));
}

static const char *const kind_names[PBFT_CERT_KINDS] = {
	[PBFT_CERT_BOOTSTRAP] = "founding",
	[PBFT_CERT_EPOCH] = "closing",
	[PBFT_FAILURE] = "failure",
	[PBFT_FAILURE_UNANIMOUS] = "failure-unanimous",
	[PBFT_CRASH_REPORT] = "report-crash",
	[PBFT_RESOURCE_REPORT] = "report-resource",
	[PBFT_REQUIREMENTS] = "requirements",
	[PBFT_CERT_JOIN] = "joined",
	[PBFT_STANDBY_REPORT] = "standby",
	[PBFT_CERT_JOIN_RELAY] = "relayed",
};

static bool is_failure(u32 kind)
{
	return kind - PBFT_FAILURE < PBFT_FAILURE_KINDS;
}

/*
 * Return the path of the certificate with id @t. The id is untrusted; if its kind is invalid,
 * return a path that does not exist.
 */
static struct path path_of(const char *dir, struct pbft_cert_id t)
{
	const u32 kind = le16_to_cpu(t.kind);
	char name[64] = "unknown";

	if (is_failure(kind))
		snprintf(name, sizeof(name), "%s.%llu.%u", kind_names[kind],
			 (unsigned long long)le64_to_cpu(t.batch), le16_to_cpu(t.operation));
	else if (kind < PBFT_CERT_KINDS)
		snprintf(name, sizeof(name), "%s.%u", kind_names[kind], le32_to_cpu(t.epoch));
	return in_dir(dir, name);
}

bool pbft_node_cert_id_of(const struct pbft_node_config *p, const char *name,
			  struct pbft_cert_id *cert_id)
{
	unsigned long long batch;
	unsigned short operation;
	char kind_name[32];

	if (sscanf(name, "%31[^.].%llu.%hu", kind_name, &batch, &operation) != 3)
		return false;
	for (u32 kind = PBFT_FAILURE; is_failure(kind); kind++) {
		if (strcmp(kind_name, kind_names[kind]))
			continue;
		*cert_id = pbft_cert_id(p->cluster, kind);
		cert_id->batch = cpu_to_le64(batch);
		cert_id->operation = cpu_to_le16(operation);
		return true;
	}
	return false;
}

int pbft_node_publish(struct pbft_node_config *p, const struct pbft_cert *s)
{
	const struct path path = path_of(p->dir, s->cert_id);

	/*
	 * p->held caches the id of a stored certificate that is known to be valid. Clear it,
	 * because writing @s may overwrite that certificate's file.
	 */
	memset(&p->held, 0, sizeof(p->held));
	return failed(p, path.s,
		      have_dir(p) ?: pbft_file_replace_nosync(path.s, s, le32_to_cpu(s->len)));
}

int pbft_node_store_cert(struct pbft_node_config *p, const struct pbft_cert *s)
{
	const int rc = put(p, path_of(p->dir, s->cert_id).s, s, le32_to_cpu(s->len));

	if (!rc)
		p->held = s->cert_id;
	return rc;
}

void pbft_node_withdraw(struct pbft_node_config *p, struct pbft_cert_id cert_id)
{
	unlink(path_of(p->dir, cert_id).s);
}

static int read_cert(const char *dir, struct pbft_cert_id cert_id, struct pbft_cert **s)
{
	size_t len;
	u8 *data;
	const int rc = pbft_file_read(path_of(dir, cert_id).s, PBFT_CERT_MAX, &data, &len);

	*s = !rc && pbft_cert_parse(data, len, cert_id) ? (void *)data : NULL;
	if (!*s)
		free(data);
	return rc == -ENOENT ? 0 : rc;
}

int pbft_node_load_cert(struct pbft_node_config *p, struct pbft_cert_id cert_id,
			struct pbft_cert **s)
{
	const int rc = read_cert(p->dir, cert_id, s);

	return rc ? refuse(p, rc, "%.300s cannot be read: %s", path_of(p->dir, cert_id).s,
			   strerror(-rc)) : 0;
}

struct pbft_cert *pbft_stored_cert(const char *dir, struct pbft_cert_id cert_id)
{
	struct pbft_cert *s;

	read_cert(dir, cert_id, &s);
	return s;
}

/* ---- keys ------------------------------------------------------------------------------ */

static int save_key(struct pbft_node_config *p, const char *name, const u8 key[32])
{
	char text[PBFT_KEY_FILE_LEN + 1];
	int rc;

	rc = put(p, in_dir(p->dir, name).s, pbft_key_file_text(text, key), PBFT_KEY_FILE_LEN);
	explicit_bzero(text, sizeof(text));
	return rc;
}

int pbft_node_make_key(struct pbft_node_config *p)
{
	int rc;

	if (p->has_next)
		return 0;
	rc = failed(p, in_dir(p->dir, NEXT_KEY).s, pbft_genkey(p->next_key)) ?:
	     derive_sign_key(p, p->next_sign_key, p->next_key) ?:
	     save_key(p, NEXT_KEY, p->next_key);
	p->has_next = !rc;
	return rc;
}

/*
 * Overwrite the key file in place with one write, because replacing it with a new file would leave
 * the old key on the disk.
 */
static int overwrite(int fd, const u8 *key)
{
	struct stat sb;
	ssize_t len, n;
	char *text;
	int rc;

	if (fstat(fd, &sb))
		return -errno;
	len = max_t(ssize_t, sb.st_size, PBFT_KEY_FILE_LEN);
	text = malloc(len + 1);
	if (!text)
		return -ENOMEM;
	pbft_key_file_text(text, key);
	memset(text + PBFT_KEY_FILE_LEN, '\n', len - PBFT_KEY_FILE_LEN);
	n = pwrite(fd, text, len, 0);
	rc = n < 0 || fsync(fd) ? -errno : n < len ? -ENOSPC : 0;
	explicit_bzero(text, len);
	free(text);
	return rc;
}

static int overwrite_file(const char *path, const u8 *key)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC), rc;

	if (fd < 0)
		return -errno;
	rc = overwrite(fd, key);
	close(fd);
	return rc;
}

static int keep_key(struct pbft_node_config *p, const u8 key[32])
{
	const struct path path = in_dir(p->dir, RUNNING_KEY);
	const int rc = overwrite_file(path.s, key);

	return rc == -ENOENT ? save_key(p, RUNNING_KEY, key) : failed(p, path.s, rc);
}

static bool has_key_in_use(const struct pbft_node_config *p, const char *path)
{
	u8 kept[32];
	const bool same = !pbft_key_load(path, true, kept, NULL, 0) &&
			  !memcmp(kept, p->key, sizeof(kept));

	explicit_bzero(kept, sizeof(kept));
	return same;
}

int pbft_node_keep_key(struct pbft_node_config *p)
{
	const struct path path = in_dir(p->dir, RUNNING_KEY);

	/* Kubernetes may have given the group access to all files of the volume. */
	return !chmod(path.s, 0600) && has_key_in_use(p, path.s) ? 0 : keep_key(p, p->key);
}

int pbft_node_rotate_key(struct pbft_node_config *p)
{
	const char *path = p->o->user.key_path;
	int rc = keep_key(p, p->next_key);

	/* A file with any other key may be its only copy, which -k has named by mistake. */
	if (!rc && pbft_node_has_key_file(p) && has_key_in_use(p, path))
		rc = failed(p, path, overwrite_file(path, p->next_key));
	if (rc)
		return rc;
	memcpy(p->key, p->next_key, sizeof(p->key));
	memcpy(p->sign_key, p->next_sign_key, sizeof(p->sign_key));
	return 0;
}

/*
 * Erase and remove a key file. Overwrite it with a random key, so that a crash before the unlink
 * leaves a valid key that has never been used.
 */
static int shred_key(struct pbft_node_config *p, const char *name)
{
	const struct path path = in_dir(p->dir, name);
	u8 filler[32];
	int rc = pbft_genkey(filler) ?: overwrite_file(path.s, filler);

	unlink(path.s);
	return failed(p, path.s, rc == -ENOENT ? 0 : rc);
}

int pbft_node_drop_key(struct pbft_node_config *p)
{
	p->has_next = false;
	explicit_bzero(p->next_key, sizeof(p->next_key));
	return shred_key(p, NEXT_KEY);
}
