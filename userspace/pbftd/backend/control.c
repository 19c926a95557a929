// SPDX-License-Identifier: GPL-2.0
/*
 * The control socket, through which pbftctl manages a userspace replica. It carries the same
 * administrative messages as the kernel module's netlink interface, so pbftctl handles kernel and
 * userspace replicas alike. See "The control socket" in Documentation/internals/netlink.rst.
 */
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include "user.h"
#include "control.h"
#include "lib/config/setting.h"
#include "lib/netlink/control_socket.h"
#include "lib/netlink/priv.h"
#include "lib/util/default_paths.h"
#include "lib/util/stream_server.h"

/* Fits a configuration with the maximum number of clients. */
#define MESSAGE_MAX	PBFT_MSG_MAX
#define SHORT_MAX	4096		/* buffer size for an event or an error */

struct pbft_control {
	struct pbft_server server;
	struct user *u;
	char path[PATH_MAX];
	char name[PBFT_NAME_MAX + 1];
	struct pbft_connection *from;	/* sender of the current command */
	struct nlmsghdr request;
	bool down;			/* a DOWN command waits to be answered after the shutdown */
	char err[PBFT_ERR_MAX];
};

__attribute__((format(printf, 3, 4)))
static int refuse(struct pbft_control *c, int rc, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(c->err, sizeof(c->err), fmt, ap);
	va_end(ap);
	return rc;
}

/* ---- messages out --------------------------------------------------------------- */

static struct nl_msg *message(u8 cmd, u32 seq, size_t size)
{
	struct nl_msg *msg = nlmsg_alloc_size(size);

	if (msg)
		genlmsg_put(msg, 0, seq, PBFT_CONTROL_FAMILY, 0, 0, cmd, PBFT_GENL_VERSION);
	return msg;
}

/* Send @msg if it was built completely (@whole), and free it in any case. */
static int notify(struct pbft_control *c, struct pbft_connection *to, struct nl_msg *msg, bool whole)
{
	if (whole)
		pbft_server_send(&c->server, to, nlmsg_hdr(msg), nlmsg_hdr(msg)->nlmsg_len);
	nlmsg_free(msg);
	return whole ? 0 : refuse(c, -ENOMEM, "no memory for the answer");
}

static void acknowledge(struct pbft_control *c, int rc)
{
	struct nlmsgerr e = { .error = rc, .msg = c->request };
	struct nl_msg *msg = nlmsg_alloc_size(SHORT_MAX);

	notify(c, c->from, msg, msg &&
	       nlmsg_put(msg, 0, e.msg.nlmsg_seq, NLMSG_ERROR, 0, NLM_F_CAPPED | NLM_F_ACK_TLVS) &&
	       !nlmsg_append(msg, &e, sizeof(e), NLMSG_ALIGNTO) &&
	       (!rc || !nla_put_string(msg, NLMSGERR_ATTR_MSG, c->err)));
}

void pbft_control_event(struct pbft_control *c, enum pbft_nl_event event, u32 suspect)
{
	for (u32 i = 0; c && i < PBFT_CONNECTIONS; i++) {
		struct pbft_nl_status st = { .self = c->u->b.self, .state = PBFT_STATE_DOWN };
		struct nl_msg *msg;

		if (!c->server.connection[i].listens)
			continue;
		if (event != PBFT_NL_EV_DOWN)
			pbft_user_status(c->u, &st);
		strcpy(st.name, c->name);
		st.suspect = suspect;
		msg = message(PBFT_CMD_EVENT, 0, SHORT_MAX);
		notify(c, &c->server.connection[i], msg,
		       msg && !nla_put_u32(msg, PBFT_A_EVENT, event) && !pbft_nl_status_put(msg, &st));
	}
}

/* ---- commands -------------------------------------------------------------------- */

static int do_get(struct pbft_control *c)
{
	struct nl_msg *msg = message(PBFT_CMD_GET, c->request.nlmsg_seq, MESSAGE_MAX);
	struct pbft_nl_instance *in = pbft_user_instance(&c->u->b);
	int rc;

	if (in)
		strcpy(in->st.name, c->name);
	rc = notify(c, c->from, msg, msg && in && !pbft_nl_instance_put(msg, in));
	pbft_nl_instance_free(in);
	return rc;
}

static int do_query_health(struct pbft_control *c, struct nlmsghdr *nlh)
{
	struct pbft_health_query s;
	struct nl_msg *msg = message(PBFT_CMD_SURVEY, c->request.nlmsg_seq, sizeof(s) + SHORT_MAX);

	pbft_replica_health_query(c->u->replica, &s,
				  !nlmsg_find_attr(nlh, GENL_HDRLEN, PBFT_A_PASSIVE));
	return notify(c, c->from, msg, msg && !pbft_nl_health_put(msg, &s));
}

/*
 * Apply the configuration @wanted. First convert it to the text of a cluster file and parse that,
 * so that it passes the same checks as a cluster file.
 */
static int set_cluster(struct pbft_control *c, struct pbft_cluster *wanted)
{
	const struct pbft_node *self = &c->u->cluster->replicas[c->u->b.self];
	struct pbft_cluster *checked;
	char *text = NULL;
	size_t len;
	FILE *f = open_memstream(&text, &len);
	int rc;

	/*
	 * If this replica is configured by host name, keep its current entry. @wanted has no host
	 * names, because netlink messages carry only addresses.
	 */
	if (self->host[0])
		wanted->replicas[self->id] = *self;
	pbft_cluster_inherit(wanted, c->u->cluster);
	if (f)
		pbft_cluster_print(f, wanted);
	if (!f || fclose(f) || !text)
		rc = refuse(c, -ENOMEM, "out of memory");
	else
		rc = pbft_cluster_open_text(&checked, "the configuration", text, c->err, sizeof(c->err)) ?:
		     pbft_user_set(c->u, checked, c->err, sizeof(c->err));
	free(text);
	return rc;
}

static int do_set(struct pbft_control *c, struct nlmsghdr *nlh)
{
	struct pbft_nl_instance *in;
	int rc;

	if (!nlmsg_find_attr(nlh, GENL_HDRLEN, PBFT_A_CLUSTER))
		return pbft_user_reload(&c->u->b, c->err, sizeof(c->err));
	in = calloc(1, sizeof(*in));
	rc = in ? pbft_nl_instance_parse(in, nlh) : -ENOMEM;
	if (rc)
		refuse(c, rc, "the configuration cannot be read: %s", strerror(-rc));
	else if (in->st.self != c->u->b.self)
		rc = refuse(c, -EBUSY, "the running replica has id %u, which cannot change to %u",
			    c->u->b.self, in->st.self);
	else if (in->service != PBFT_SERVICE_DAEMON)
		rc = refuse(c, -EBUSY, "the service cannot change while up: see pbftd --service");
	else
		rc = set_cluster(c, &in->cluster);
	pbft_nl_instance_free(in);
	return rc;
}

/*
 * Run the application's pending work now, so that the administrator's command has taken effect by
 * the time that we answer it.
 */
static int run_app_now(struct pbft_control *c, struct pbft_app *app)
{
	pbft_app_tick(app, now_ns());
	return pbft_app_error(app) ? refuse(c, -EIO, "%s", pbft_app_error(app)) : 0;
}

static int do_set_key(struct pbft_control *c, struct nlmsghdr *nlh)
{
	const struct nlattr *a = nlmsg_find_attr(nlh, GENL_HDRLEN, PBFT_A_KEY_ID);
	struct pbft_backend *b = &c->u->b;
	u8 id;

	if (!a || !pbft_nl_bytes(a, &id, sizeof(id)))
		return refuse(c, -EINVAL, "PBFT_A_KEY_ID is missing");
	if (id < b->generation)
		return refuse(c, -EINVAL, "key generation %u is older than %u: others would refuse it",
			      id, b->generation);
	pbft_replica_set_key(c->u->replica, id);
	b->generation = id;
	pbft_app_rekeyed(b->app);
	return run_app_now(c, b->app);
}

static int do_recover(struct pbft_control *c)
{
	struct pbft_app *app = c->u->b.app;

	if (!pbft_app_recovery(app))
		return refuse(c, -EINVAL, "this replica runs the null service, which has no state to recover");
	if (pbft_app_recovery(app)->state == PBFT_RECOVERY_RUNNING)
		return refuse(c, -EALREADY, "a proactive recovery is already running");
	pbft_app_revalidate(app);
	return run_app_now(c, app);
}

static int do_step_down(struct pbft_control *c, struct nlmsghdr *nlh)
{
	const bool leaving = nlmsg_find_attr(nlh, GENL_HDRLEN, PBFT_A_LEAVING);
	const int rc = pbft_replica_step_down(c->u->replica, leaving);

	return rc ? refuse(c, rc, "this replica cannot step down now") : 0;
}

static int command(struct pbft_control *c, struct nlmsghdr *nlh)
{
	switch (nl_cmd(nlh)) {
	case PBFT_CMD_GET:
		return do_get(c);
	case PBFT_CMD_SURVEY:
		return do_query_health(c, nlh);
	case PBFT_CMD_SET:
		return do_set(c, nlh);
	case PBFT_CMD_SET_KEY:
		return do_set_key(c, nlh);
	case PBFT_CMD_RECOVER:
		return do_recover(c);
	case PBFT_CMD_STEP_DOWN:
		return do_step_down(c, nlh);
	case PBFT_CMD_FORCE_CHECKPOINT:
		pbft_replica_force_checkpoint(c->u->replica);
		return 0;
	case PBFT_CMD_EVENT:
		c->from->listens = true;
		return 0;
	case PBFT_CMD_DOWN:
		c->down = true;
		return 0;
	case PBFT_CMD_UP:
		return refuse(c, -EALREADY, "the instance is up already");
	case PBFT_CMD_DEL:
		return refuse(c, -EINVAL, "a userspace replica has no instance to delete: bring it down");
	}
	return refuse(c, -EINVAL, "a userspace replica has no command %u", nl_cmd(nlh));
}

static size_t request(struct pbft_server *s, struct pbft_connection *from)
{
	struct pbft_control *c = container_of(s, struct pbft_control, server);
	struct nlmsghdr *nlh = (void *)from->in;
	int rc;

	if (c->down || from->in_len < sizeof(*nlh))
		return 0;
	from->ends = nlh->nlmsg_type != PBFT_CONTROL_FAMILY || nlh->nlmsg_len > MESSAGE_MAX ||
		     nlh->nlmsg_len < NLMSG_HDRLEN + GENL_HDRLEN;
	if (from->ends || from->in_len < nlh->nlmsg_len)
		return 0;
	c->from = from;
	c->request = *nlh;
	rc = command(c, nlh);
	if (!c->down)
		acknowledge(c, rc);
	return nlh->nlmsg_len;
}

/* ---- opening and closing --------------------------------------------------------- */

/* Name the replica after its systemd service, its database directory or its socket. */
static void find_name(struct pbft_control *c)
{
	char path[PATH_MAX], *name, *slash;

	if (!realpath(c->path, path))
		strcpy(path, c->path);
	slash = strrchr(path, '/');
	if (slash && slash != path && !strcmp(slash + 1, PBFT_CONTROL_FILE))
		*slash = 0;
	name = basename(path);
	if (!strncmp(path, PBFT_STATE_DIR "/", sizeof(PBFT_STATE_DIR)))
		name = path + sizeof(PBFT_STATE_DIR);
	pbft_health_text(c->name, name, min_t(size_t, strcspn(name, "/"), PBFT_NAME_MAX));
}

/* Listen at @path. First remove a socket that a killed daemon has left there, but no other file. */
static int listen_at(const char *path)
{
	struct stat sb;
	int fd;

	if (!lstat(path, &sb)) {
		if (!S_ISSOCK(sb.st_mode))
			return -EEXIST;
		fd = pbft_control_socket(path, false);
		if (fd == -ECONNREFUSED)
			unlink(path);
		if (fd >= 0)
			close(fd);
	}
	return pbft_control_socket(path, true);
}

int pbft_control_open(struct pbft_control **out, const char *path, struct pbft_backend *b,
		      char *err, size_t errlen)
{
	struct pbft_control *c = calloc(1, sizeof(*c));
	int rc = c ? listen_at(path) : -ENOMEM;

	if (rc >= 0) {
		c->server.request = request;
		c->server.request_max = MESSAGE_MAX;
		c->server.listener = rc;
		rc = pbft_server_open(&c->server);
	}
	if (rc) {
		snprintf(err, errlen, "%s: cannot create the control socket: %s", path, strerror(-rc));
		free(c);
		return rc;
	}
	snprintf(c->path, sizeof(c->path), "%s", path);
	find_name(c);
	c->u = to_user(b);
	c->u->control = c;
	*out = c;
	return 0;
}

/* The socket outlives its task, because the reply to DOWN waits until the replica is closed. */
static int begin(struct pbft_task *t)
{
	t->fd = t->d->control ? t->d->control->server.fd : -1;
	return 0;
}

static bool serve(struct pbft_task *t)
{
	pbft_server_poll(&t->d->control->server);
	return t->d->control->down;
}

const struct pbft_task_ops pbft_control_task = { .begin = begin, .serve = serve };

void pbft_control_unlink(struct pbft_control *c)
{
	if (c)
		unlink(c->path);
}

void pbft_control_close(struct pbft_control *c, const char *errmsg)
{
	if (!c)
		return;
	if (c->down)
		acknowledge(c, *errmsg ? refuse(c, -EIO, "it is down, but %s", errmsg) : 0);
	pbft_server_close(&c->server);
	free(c);
}
