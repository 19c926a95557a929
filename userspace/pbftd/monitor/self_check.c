// SPDX-License-Identifier: GPL-2.0
#include <fcntl.h>
#include <linux/magic.h>
#include <pbft/key.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "apply/cluster_version.h"
#include "lib/config/resolve.h"
#include "lib/log/log.h"
#include "lib/util/file.h"
#include "pbftd/app/app.h"
#include "self_check.h"
#include "services/exec/command.h"
#include "store/service_ops.h"

#define FILES_EVERY	NSEC_PER_SEC

/* ---- the service's program -------------------------------------------------------------- */

/*
 * Return the service's program: the last word of its command that names a file, such as a script.
 */
static const char *program_of(struct pbft_command *command, const char *service, struct stat *sb)
{
	const char *path = NULL;
	struct stat next;

	if (!service || pbft_command_parse(command, service))
		return NULL;
	command->argv[0] = pbft_command_find(command->argv[0]);
	for (char **word = command->argv; *word; word++) {
		if (!stat(*word, &next) && S_ISREG(next.st_mode)) {
			path = *word;
			*sb = next;
		}
	}
	return path;
}

static void read_program(struct pbft_program *p, const char *service)
{
	struct pbft_command command;
	const char *path = program_of(&command, service, &p->seen);
	FILE *f = path ? fopen(path, "re") : NULL;
	u8 block[sizeof(struct pbft_digest) + 65536] = { 0 };
	u8 *data = block + sizeof(struct pbft_digest);
	size_t len;

	for (bool first = true; f && (len = fread(data, 1, 65536, f)); first = false) {
		const struct pbft_digest d =
			pbft_hash_labelled("pbft program", block, sizeof(d) + len);

		p->binary |= first && !memcmp(data, "\177ELF", 4);
		memcpy(block, d.b, sizeof(d));
	}
	memcpy(&p->checksum, block, sizeof(p->checksum));
	if (f)
		fclose(f);
}

static bool program_changed(struct pbft_program *p, const char *service)
{
	struct pbft_program now = { 0 };
	struct pbft_command command;

	if (!p->checksum)
		return false;
	if (!program_of(&command, service, &now.seen))
		return true;
	if (now.seen.st_ino != p->seen.st_ino ||
	    memcmp(&now.seen.st_ctim, &p->seen.st_ctim, sizeof(p->seen.st_ctim))) {
		read_program(&now, service);
		p->seen = now.seen;
		p->changed = now.checksum != p->checksum;
	}
	return p->changed;
}

/* ---- the error with which the previous run ended ---------------------------------------- */

static const char *exit_path(const struct pbft_self_check *c, char path[PATH_MAX])
{
	snprintf(path, PATH_MAX, "%s/" PBFT_LAST_ERROR_FILE, c->o->db);
	return path;
}

void pbft_self_check_exit(const struct pbft_self_check *c, const char *error)
{
	char path[PATH_MAX];

	if (error)
		pbft_file_replace_nosync(exit_path(c, path), error, strlen(error));
	else
		unlink(exit_path(c, path));
}

void pbft_self_check_begin(struct pbft_self_check *c, const struct options *o,
			   struct pbft_manager *manager)
{
	char path[PATH_MAX];
	struct stat sb;
	size_t len;
	u8 *text;

	*c = (struct pbft_self_check){ .o = o, .manager = manager, .started = now_ns() };
	read_program(&c->program[0], o->exec.service);
	read_program(&c->program[1], o->next_exec.service);
	if (!o->db || stat(exit_path(c, path), &sb) ||
	    pbft_file_read(path, 4 * PBFT_ERR_MAX, &text, &len))
		return;
	snprintf(c->last_exit, sizeof(c->last_exit), "%.*s", (int)len, text);
	c->last_exit_at = sb.st_mtime * NSEC_PER_SEC;
	free(text);
}

/* ---- checks that a restart would succeed ----------------------------------------------- */

static bool same_clients(const struct pbft_cluster *a, const struct pbft_cluster *b)
{
	if (a->n_clients != b->n_clients)
		return false;
	for (u32 i = 0; i < a->n_clients; i++)
		if (a->clients[i].id != b->clients[i].id ||
		    memcmp(a->clients[i].public_key, b->clients[i].public_key, PBFT_PUBKEY_SIZE))
			return false;
	return true;
}

static bool same_peers(const struct pbft_cluster *file, const struct pbft_cluster *running,
		       u32 self)
{
	for (u32 id = 0; id < file->n_replicas; id++)
		if (id != self && !file->replicas[id].host[0] &&
		    memcmp(&file->replicas[id].endpoint, &running->replicas[id].endpoint,
			   file->replicas[id].endpoint_len))
			return false;
	return true;
}

static bool is_edited(const struct pbft_self_check *c, const struct pbft_cluster *file)
{
	const struct pbft_node_config *p = &c->manager->config;
	struct pbft_backend *b = c->manager->backend;
	struct pbft_nl_instance *in;
	bool edited;

	if (pbft_has_admins(p))
		return pbft_given_file_is_edited(p, file);
	if (!b)
		return false;
	if (file->n_admins != p->cluster->n_admins ||
	    pbft_cluster_check_reload(p->cluster, file, b->self, NULL, 0))
		return true;
	in = b->ops->instance(b);
	edited = in &&
		 !(same_clients(file, &in->cluster) && same_peers(file, &in->cluster, b->self));
	pbft_nl_instance_free(in);
	return edited;
}

static u32 check_cluster_file(const struct pbft_self_check *c)
{
	const char *path = c->o->user.cluster_path;
	struct pbft_cluster *file;
	struct stat sb;
	u32 flags;
	int rc;

	if (!path || (!stat(path, &sb) && !S_ISREG(sb.st_mode)))
		return 0;
	rc = pbft_cluster_open(&file, path, NULL, 0);
	if (rc)
		return rc == -ENOMEM ? 0 : PBFT_DF_CONF_BROKEN;
	flags = is_edited(c, file) ? PBFT_DF_CONF_EDITED : 0;
	pbft_cluster_close(file);
	return flags;
}

static bool key_file_differs(const struct pbft_node_config *p)
{
	u8 key[32];
	const bool differs = pbft_key_load(p->o->user.key_path, true, key, NULL, 0) ||
			     memcmp(key, p->key, sizeof(key));

	explicit_bzero(key, sizeof(key));
	return differs;
}

/* A member of a cluster with administrators has a copy of its key. */
static u32 check_key_file(const struct pbft_self_check *c)
{
	const struct pbft_node_config *p = &c->manager->config;
	const struct pbft_user_opts *u = &c->o->user;
	struct stat sb;

	if (!p->cluster)
		return 0;
	if (stat(u->key_path, &sb))
		return p->own ? 0 : PBFT_DF_KEY_LOST;
	if (!S_ISREG(sb.st_mode))
		return 0;
	if (!p->own && key_file_differs(p))
		return PBFT_DF_KEY_LOST;
	return (!u->lax_key && sb.st_mode & 077 ? PBFT_DF_KEY_EXPOSED : 0) |
	       (pbft_has_admins(p) && access(u->key_path, W_OK) ? PBFT_DF_READ_ONLY : 0);
}

static bool is_volatile(const char *path)
{
	struct statfs fs;
	struct stat sb;

	/* A block device is durable although its node in /dev is on a memory file system. */
	return path && !stat(path, &sb) && !S_ISBLK(sb.st_mode) && !statfs(path, &fs) &&
	       (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC);
}

static u32 check_files(struct pbft_self_check *c)
{
	const struct options *o = c->o;
	u32 flags = check_cluster_file(c) | check_key_file(c);

	if (c->files_gone)
		flags |= PBFT_DF_FILES_GONE;
	else if (o->db && access(o->db, W_OK))
		flags |= PBFT_DF_READ_ONLY;
	if (program_changed(&c->program[0], o->exec.service) ||
	    program_changed(&c->program[1], o->next_exec.service))
		flags |= PBFT_DF_PROGRAM_CHANGED;
	if (is_volatile(o->db) || is_volatile(o->user.journal))
		flags |= PBFT_DF_VOLATILE;
	return flags;
}

/* ---- the report ------------------------------------------------------------------------- */

static void put_line(struct pbft_reported_line *line, const char *text, u64 age, bool is_error)
{
	if (!text[0])
		return;
	line->age = cpu_to_le64(age ?: 1);
	line->is_error = is_error;
	memcpy(line->text, text, strnlen(text, sizeof(line->text)));
	if (strlen(text) > sizeof(line->text))
		memset(line->text + sizeof(line->text) - 3, '.', 3);
}

static void put_store(struct pbft_daemon_report *r, const struct pbft_store *st)
{
	const char *name = pbft_store_service_name(st);
	struct statvfs fs;

	memcpy(r->service, name, strlen(name));
	r->version = cpu_to_le32(st->service ? st->service->version : 0);
	if (st->opts.next_service && st->opts.next_service != st->service)
		r->offered = cpu_to_le32(st->opts.next_service->version + 1);
	r->map_size = cpu_to_le64(st->opts.map_size);
	r->state_bytes = cpu_to_le64(st->used);
	r->disk_free = cpu_to_le64(statvfs(st->opts.dir, &fs) || !fs.f_blocks ? U64_MAX :
				   (u64)fs.f_bavail * fs.f_frsize);
	/*
	 * Report the state digest of our oldest checkpoint, because it is stable. Also report our
	 * newest checkpoints, because a divergence between replicas shows there first.
	 */
	for (u32 i = 0; i < min_t(u32, st->n_snapshots, PBFT_REPORTED_STATES); i++) {
		const struct pbft_snapshot *s = st->snapshots[i ? st->n_snapshots - i : 0];

		r->state[i].seq = cpu_to_le64(s->seq);
		memcpy(&r->state[i].digest, s->tree.root.digest.b, sizeof(r->state[i].digest));
	}
}

static u32 put_membership(struct pbft_self_check *c, struct pbft_daemon_report *r, u64 now)
{
	const struct pbft_manager *m = c->manager;
	const struct pbft_node_config *p = &m->config;
	const struct pbft_members *members = &m->members;
	u64 unresolved = 0;

	if (!p->cluster) {
		const bool admins = c->store && c->store->members.now;

		return admins || (m->backend && m->backend->open_clients) ? PBFT_DF_NO_CONFIG : 0;
	}
	for (u32 id = 0; id < pbft_cluster_members(p->cluster); id++)
		if (p->self != &p->cluster->replicas[id])
			unresolved |= (u64)!!pbft_node_unresolved(&p->cluster->replicas[id]) << id;
	r->unresolved = cpu_to_le64(unresolved);
	r->change = cpu_to_le32(p->cluster->change);
	if (!pbft_has_admins(p))
		return 0;
	if (c->pending != members->is.next.since) {
		c->pending = members->is.next.since;
		c->pending_at = now;
	}
	if (members->next && !members->is.next.end) {
		r->awaited = cpu_to_le64(pbft_members_awaited(members) &
					 ~pbft_members_reported(members, clock_ns(CLOCK_REALTIME)));
		r->awaited_for = cpu_to_le64(now - c->pending_at);
		put_line(&r->not_ready, m->member_client.not_ready, 0, false);
	}
	return PBFT_DF_ADMINS | (members->now ? PBFT_DF_FOUNDED : 0) |
	       (m->listeners.clone.found ? PBFT_DF_CLONED : 0);
}

static u32 replica_flags(const struct pbft_backend *b)
{
	return (b->store_full ? PBFT_DF_STORE_FULL : 0) |
	       (b->short_buffers ? PBFT_DF_SHORT_BUFFERS : 0);
}

static bool has_empty_role(const struct pbft_rules *rules)
{
	for (u32 i = 0; rules && i < rules->n_assigned; i++)
		if (!rules->assigned[i].role->readable.count)
			return true;
	return false;
}

struct pbft_daemon_extra pbft_self_check_extra(const struct pbft_self_check *c)
{
	const struct pbft_cluster *file = c->manager->config.cluster;
	u32 version = 0;

	if (c->store)
		pbft_store_enabled_version(c->store, NULL, &version);
	return (struct pbft_daemon_extra){
		.version = cpu_to_le32(version),
		.version_max = cpu_to_le32(PBFT_CLUSTER_VERSION_MAX),
		.retain = cpu_to_le64(file ? file->retain : 0),
		.retain_option = cpu_to_le64(c->o->retain_given ? c->o->retain ?: PBFT_RETAIN_FOREVER : 0),
	};
}

void pbft_self_check(struct pbft_self_check *c, struct pbft_daemon_report *r, u64 since, u64 now)
{
	const struct pbft_backend *b = c->manager->backend;
	const struct pbft_cluster *file = c->manager->config.cluster;
	const bool switched = c->store && c->store->service != c->store->opts.service;
	const struct pbft_program *program = &c->program[switched];
	const struct pbft_log_entry *logged = pbft_log_last();
	const u64 clock = clock_ns(CLOCK_REALTIME);
	struct pbft_xfer_progress p;

	if (!c->files_at || now - c->files_at >= FILES_EVERY) {
		c->files_at = now;
		c->file_flags = check_files(c);
	}
	*r = (struct pbft_daemon_report){
		.clock = cpu_to_le64(clock), .uptime = cpu_to_le64(now - c->started),
		.program = program->checksum,
	};
	r->flags = cpu_to_le32(c->file_flags | put_membership(c, r, now) | (b ? replica_flags(b) : 0) |
			       (program->binary ? PBFT_DF_PROGRAM_BINARY : 0));
	if (c->store && pbft_service_of(c->store)->retain && !c->o->retain_given &&
	    !(file && file->retain))
		r->flags |= cpu_to_le32(PBFT_DF_NO_RETAIN);
	if (c->store && pbft_store_commit_age(c->store, now) > PBFT_OVERDUE)
		r->flags |= cpu_to_le32(PBFT_DF_LONG_COMMIT);
	if (has_empty_role(c->manager->members.rules))
		r->flags |= cpu_to_le32(PBFT_DF_EMPTY_ROLE);
	if (b && b->app && pbft_app_progress(b->app, &p))
		r->flags |= cpu_to_le32((1 + p.done * 100 / (p.total + 1)) << PBFT_DF_FETCHED_SHIFT);
	if (c->store)
		put_store(r, c->store);
	else
		strcpy(r->service, "null");
	if (b && b->diverged_at)
		r->diverged = cpu_to_le64(now - min(now, b->diverged_at) + 1);
	if (logged->at > since)
		put_line(&r->log, logged->text, now - min(now, logged->at), logged->is_error);
	if (!since)
		put_line(&r->last_exit, c->last_exit, clock - min(clock, c->last_exit_at), true);
}
