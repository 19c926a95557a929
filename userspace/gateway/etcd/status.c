// SPDX-License-Identifier: GPL-2.0
/*
 * The methods that describe the cluster. The gateway presents itself as the only
 * member and as the leader, because etcd's clients would try to connect to any other listed member.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "gateway.h"

static void reply_status(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__StatusReply m = PB__STATUS_REPLY__INIT;
	char alarm[48], *errors = alarm;

	snprintf(alarm, sizeof(alarm), "memberID:%u alarm:NOSPACE ", call->conn->g->id);
	m.errors = &errors;
	m.n_errors = store_is_full(call->conn->g);
	m.version = ETCD_VERSION;
	m.storageversion = ETCD_CLUSTER_VERSION;
	/* etcd's database is never empty, and etcdctl divides by its size. */
	m.dbsize = res->bytes ?: 1;
	m.dbsizeinuse = m.dbsize;
	m.dbsizequota = call->conn->g->limit;
	m.leader = call->conn->g->id;
	m.raftindex = res->revision;
	m.raftappliedindex = res->revision;
	m.raftterm = 1;
	call_send(call, &m, res->revision);
}

void status_status(struct call *call, const void *request)
{
	call_submit(call, &read_status, reply_status);
}

/* Format the URL at which the client of connection @c has reached the gateway. */
static void local_url(const struct conn *c, char *url, size_t size)
{
	union {
		struct sockaddr any;
		struct sockaddr_un un;
		struct sockaddr_storage storage;
	} a = { .storage = { 0 } };
	char host[64] = "", port[8] = "";
	socklen_t len = sizeof(a);

	if (getsockname(c->fd, &a.any, &len) || a.any.sa_family == AF_UNIX) {
		snprintf(url, size, "unix://%.*s", (int)sizeof(a.un.sun_path), a.un.sun_path);
		return;
	}
	getnameinfo(&a.any, len, host, sizeof(host), port, sizeof(port),
		    NI_NUMERICHOST | NI_NUMERICSERV);
	snprintf(url, size, a.any.sa_family == AF_INET6 ? "%s://[%s]:%s" : "%s://%s:%s",
		 c->ssl ? "https" : "http", host, port);
}

void status_members(struct call *call, const void *request)
{
	Pb__Member member = PB__MEMBER__INIT, *members = &member;
	Pb__MembersReply m = PB__MEMBERS_REPLY__INIT;
	const struct gateway *g = call->conn->g;
	char url[128], name[32], *own = url;

	local_url(call->conn, url, sizeof(url));
	snprintf(name, sizeof(name), "pbft-etcd-%u", g->id);
	member.id = g->id;
	member.name = name;
	member.clienturls = g->n_advertised ? (char **)g->advertise : &own;
	member.n_clienturls = g->n_advertised ?: 1;
	m.members = &members;
	m.n_members = 1;
	call_send(call, &m, 0);
}

static void reply_alarm(struct call *call, const struct pbft_mvcc_response *res)
{
	Pb__RaisedAlarm alarm = PB__RAISED_ALARM__INIT, *alarms = &alarm;
	Pb__AlarmReply m = PB__ALARM_REPLY__INIT;

	alarm.memberid = call->conn->g->id;
	alarm.alarm = PB__ALARM_TYPE__NOSPACE;
	m.alarms = &alarms;
	m.n_alarms = store_is_full(call->conn->g);
	call_send(call, &m, call->conn->g->revision);
}

static void reply_disarmed(struct call *call, const struct pbft_mvcc_response *res)
{
	reply_alarm(call, res);
	call->conn->g->write_refused = false;
}

/*
 * etcd's NOSPACE alarm is only informational here and need not be disarmed, because the store
 * accepts writes again as soon as it has space. Without a quorum, the last known state is reported.
 */
void status_alarm(struct call *call, const void *request)
{
	const Pb__Alarm *rq = request;
	typeof(call->reply) reply =
		rq->action == PB__ALARM__ACTION__DEACTIVATE ? reply_disarmed : reply_alarm;

	call->needs_no_quorum = true;
	if (rq->action == PB__ALARM__ACTION__ACTIVATE)
		call_refuse(call, GRPC_UNIMPLEMENTED, "pbft-etcd does not let clients raise alarms");
	else if (cluster_lacks_quorum(&call->conn->g->monitor))
		reply(call, NULL);
	else
		call_submit(call, &read_status, reply);
}

/*
 * Send an empty reply, for the methods Defragment and AuthStatus. There is nothing to defragment,
 * and an empty AuthStatus means that authentication is disabled.
 */
void status_nothing(struct call *call, const void *request)
{
	Pb__Done m = PB__DONE__INIT;

	call_send(call, &m, call->conn->g->revision);
}

void status_authenticate(struct call *call, const void *request)
{
	call_fail(call, ERR_AUTH_DISABLED);
}

/* ---- the URLs of the member list, to which clients will connect ------------------ */

#define HOST_CHARS	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

static char *trim(char *text)
{
	size_t len = strlen(text);

	while (len && isspace((u8)text[len - 1]))
		text[--len] = 0;
	while (isspace((u8)*text))
		text++;
	return text;
}

/* Return what follows the host name or the bracketed IPv6 address at @text, or NULL. */
static const char *skip_host(const char *text)
{
	const char *end = text + strspn(text, HOST_CHARS);
	char address[INET6_ADDRSTRLEN];
	struct in6_addr parsed;

	if (*text != '[')
		return end > text || *text == ':' ? end : NULL;
	end = strchr(text, ']');
	if (!end)
		return NULL;
	/* A zone may follow the address. */
	snprintf(address, sizeof(address), "%.*s", (int)strcspn(text + 1, "%]"), text + 1);
	return inet_pton(AF_INET6, address, &parsed) == 1 ? end + 1 : NULL;
}

/* Check [USER@]HOST[:PORT][/PATH]. With a port but no host, clients connect to their own machine. */
static const char *check_address(const char *text)
{
	const char *at = memrchr(text, '@', strcspn(text, "/"));
	const char *rest = skip_host(at ? at + 1 : text);
	unsigned long port;
	char *end;

	if (!rest)
		return "has no host name, IPv4 address, or IPv6 address in brackets";
	if (*rest == ':') {
		port = strtoul(rest + 1, &end, 10);
		if (!isdigit((u8)rest[1]) || !port || port > 65535)
			return "has no port from 1 to 65535 after its colon";
		rest = end;
	}
	if (strstr(rest, "://"))
		return "has a second URL without a comma";
	return *rest && *rest != '/' ? "goes on after its host and port" : NULL;
}

/* Return what is wrong with @url, or NULL. */
static const char *check_url(const char *url)
{
	static const char *const schemes[] = { "http://", "https://", "unix://", "unixs://" };

	if (!*url)
		return "is empty";
	for (const char *p = url; *p; p++)
		if (!isgraph((u8)*p))
			return "has a blank or a character outside ASCII";
	for (size_t i = 0; i < ARRAY_SIZE(schemes); i++) {
		const size_t len = strlen(schemes[i]);

		if (strncasecmp(url, schemes[i], len))
			continue;
		if (schemes[i][0] == 'h')
			return check_address(url + len);
		return url[len] ? NULL : "has no path";
	}
	return "does not begin with http://, https://, unix:// or unixs://";
}

const char *status_parse_urls(void *gateway, const char *text)
{
	static char wanted[200];
	struct gateway *g = gateway;
	char *rest = strdup(text);

	free(g->advertise_text);
	g->advertise_text = rest;
	for (g->n_advertised = 0; rest && g->n_advertised < URLS_MAX;) {
		char *url = trim(strsep(&rest, ","));
		const char *problem = check_url(url);

		g->advertise[g->n_advertised++] = url;
		if (!problem)
			continue;
		snprintf(wanted, sizeof(wanted),
			 "a list of URLs such as https://g1:2379,https://g2:2379 (entry %u %s)",
			 g->n_advertised, problem);
		return wanted;
	}
	return rest || !g->n_advertised ? "a list of at most 256 URLs" : NULL;
}
