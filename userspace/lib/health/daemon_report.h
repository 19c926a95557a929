/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a daemon reports about itself, to other daemons and through them to pbftctl doctor. It
 * serves only to inform operators, and cannot be trusted, because a Byzantine daemon may send
 * anything.
 */
#ifndef PBFT_LIB_HEALTH_DAEMON_REPORT_H
#define PBFT_LIB_HEALTH_DAEMON_REPORT_H

#include <sys/un.h>

#include "query.h"

#define PBFT_DF_ADMINS		(1u << 0)	/* the cluster file has [Admin] sections */
/* The daemon has the cluster's membership in its replicated state. */
#define PBFT_DF_FOUNDED		(1u << 1)
/* The daemon was started without the cluster file (-c) and key (-k) that it needs. */
#define PBFT_DF_NO_CONFIG	(1u << 2)
#define PBFT_DF_TCP_CHECKED	(1u << 3)
/* The database or journal was deleted while in use. */
#define PBFT_DF_FILES_GONE	(1u << 4)
#define PBFT_DF_KEY_LOST	(1u << 5)	/* the key file lacks the key that is in use */
#define PBFT_DF_KEY_EXPOSED	(1u << 6)	/* other users can read the key file */
/* The daemon lacks write access to a file that it will have to update later. */
#define PBFT_DF_READ_ONLY	(1u << 7)
#define PBFT_DF_CONF_BROKEN	(1u << 8)	/* the cluster file is missing or invalid */
/* The daemon's cluster file differs from the running configuration. */
#define PBFT_DF_CONF_EDITED	(1u << 9)
#define PBFT_DF_PROGRAM_CHANGED	(1u << 10)	/* the service's program was changed on disk */
#define PBFT_DF_VOLATILE	(1u << 11)	/* the database or journal is stored only in RAM */
/* The service's program is a binary, so its checksum differs between architectures. */
#define PBFT_DF_PROGRAM_BINARY	(1u << 12)
#define PBFT_DF_CLONED		(1u << 13)	/* a second daemon runs with this daemon's key */
/* The store has lately refused a write for lack of room, and has no more room since. */
#define PBFT_DF_STORE_FULL	(1u << 14)
/* net.core.rmem_max or wmem_max has limited the socket buffers of the userspace replica. */
#define PBFT_DF_SHORT_BUFFERS	(1u << 15)
/* The bits 16 to 18 are reserved, because release 0.5.0 sets them. */
/* The service keeps a history, and neither Retain nor --retain is given. */
#define PBFT_DF_NO_RETAIN	(1u << 19)
#define PBFT_DF_EMPTY_ROLE	(1u << 20)	/* a client has a role that allows nothing */
/* A commit of the database has lasted for more than PBFT_OVERDUE. */
#define PBFT_DF_LONG_COMMIT	(1u << 21)
/* The top byte is 0, or one more than the percentage of a state that the daemon has fetched. */
#define PBFT_DF_FETCHED_SHIFT	24

/* This file in the database directory holds the error with which the daemon last exited. */
#define PBFT_LAST_ERROR_FILE	"last-error"
#define PBFT_REPORTED_STATES	3
#define PBFT_LOSS_UNKNOWN	255

struct pbft_reported_line {
	__le64 age;		/* time since the line was logged; 0: there is no line */
	u8 is_error;		/* 0: the line is a warning */
	char text[183];
} __packed;

/*
 * One daemon's report on its own health. Times are in ns. Strings need not be NUL-terminated.
 */
struct pbft_daemon_report {
	__le32 flags;		/* PBFT_DF_* */
	__le32 change;		/* the number of the last membership change */
	__le64 clock, uptime;
	char service[16];
	__le32 version;		/* version of the service that the daemon is running */
	/* The version of the service that the daemon is ready to switch to, plus 1; 0: none. */
	__le32 offered;
	__le64 program;		/* checksum of the service's program, or 0 for a built-in service */
	struct {
		/*
		 * A checkpoint's sequence number and the first bytes of its state digest. Both are
		 * 0 in an unused entry.
		 */
		__le64 seq, digest;
	} __packed state[PBFT_REPORTED_STATES];
	/* Time since the daemon found that its state differs from its peers'; 0: it never did. */
	__le64 diverged;
	__le64 map_size, disk_free, state_bytes;
	__le64 no_tcp;		/* bitmap of the members that the daemon cannot connect to by TCP */
	__le64 unresolved;	/* bitmap of the members whose names the daemon cannot resolve */
	/* Bitmap of the members that have yet to report READY for the pending membership change. */
	__le64 awaited;
	__le64 awaited_for;	/* how long, in ns, the membership change has waited for @awaited */
	/* For each voter, the percentage of its test datagrams that did not reach this daemon. */
	u8 loss[PBFT_N_MAX];
	/* Why this member is not ready for the pending membership change. */
	struct pbft_reported_line not_ready;
	struct pbft_reported_line last_exit;	/* the error with which the daemon last exited */
	struct pbft_reported_line log;		/* the daemon's last warning, or a recent error */
} __packed;

/* What follows a voter's report. It is all zero for a daemon that knows no cluster version above 3. */
struct pbft_daemon_extra {
	__le32 version, version_max;	/* the enabled cluster version, and the highest known */
	/* The setting Retain, and the option --retain in the same encoding. */
	__le64 retain, retain_option;
} __packed;

#define PBFT_RELEASE_LEN	16

/* What a standby publishes. */
struct pbft_standby_report {
	struct pbft_daemon_report report;
	char release[PBFT_RELEASE_LEN];
} __packed;

/* The roles that have a share, and for how many ns the daemon has held back each one's operations. */
struct pbft_share_reports {
	u32 count;
	struct pbft_share_report {
		char role[36];
		u32 percent;
		u64 ordered, reads;
	} of[PBFT_SHARES_MAX];
};

/* The reports of all members, which the local daemon sends to whoever connects to its socket. */
struct pbft_daemon_health {
	u32 size;		/* offset of @release */
	u32 voters, members;
	/* True if standbys automatically replace unreachable voters (the ReplaceAfter setting). */
	u32 replaces;
	struct {
		u64 age;	/* time since the report arrived; U64_MAX: there is none */
		char endpoint[PBFT_ENDPOINT_TEXT_LEN];
		struct pbft_daemon_report report;
	} of[PBFT_N_MAX];
	/* The releases of the standbys. */
	char release[PBFT_N_MAX][PBFT_RELEASE_LEN];
	struct pbft_daemon_extra extra[PBFT_N_MAX];
	struct pbft_share_reports shares;	/* of this daemon */
};

/*
 * Set @addr to the Unix socket of the daemon of replica @self, and return the address's length. The
 * socket has an abstract name, so that it is local to the network namespace, like an instance of
 * the kernel module.
 */
socklen_t pbft_daemon_socket(struct sockaddr_un *addr, const struct pbft_cluster *c, u32 self);
/* Connect to that socket, which makes the daemon ask its peers for reports. Return it, or -1. */
int pbft_daemon_connect(const struct pbft_cluster *c, u32 self);
/* Return the reports that the daemon has, which the caller frees, or NULL if it sends none. */
struct pbft_daemon_health *pbft_daemon_health_fetch(const struct pbft_cluster *c, u32 self);

/* The voters, grouped by their state digest at checkpoint @seq. */
struct pbft_states {
	u64 seq;
	u32 count;
	u64 group[PBFT_N_MAX];	/* bitmaps of voters with equal digests, largest group first */
};

/*
 * Find the last checkpoint for which the members in the bitmap @who report different state digests,
 * and group them in @out. Return false if there is none.
 */
bool pbft_states_differ(const struct pbft_daemon_health *s, u64 who, struct pbft_states *out);
/* Format the groups as "replicas 0 and 1 have one, replicas 2 and 3 another". Return @text. */
const char *pbft_states_text(char *text, size_t size, const struct pbft_states *states);

#endif /* PBFT_LIB_HEALTH_DAEMON_REPORT_H */
