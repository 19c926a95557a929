/* SPDX-License-Identifier: GPL-2.0 */
/*
 * What a daemon reports about itself, to other daemons and through them to pbftctl doctor. Like a
 * replica's REPORT it is for operators, and a Byzantine daemon may send anything.
 */
#ifndef PBFT_LIB_HEALTH_DAEMON_REPORT_H
#define PBFT_LIB_HEALTH_DAEMON_REPORT_H

#include <sys/un.h>

#include "query.h"

#define PBFT_DF_ADMINS		(1u << 0)	/* the daemon follows the membership in the log */
/* The daemon has read the membership from the log. */
#define PBFT_DF_FOUNDED		(1u << 1)
/* The daemon was started without the cluster file (-c) and key (-k) that it needs. */
#define PBFT_DF_NO_CONFIG	(1u << 2)
#define PBFT_DF_TCP_CHECKED	(1u << 3)
#define PBFT_DF_FILES_GONE	(1u << 4)	/* its open database or journal was deleted */
#define PBFT_DF_KEY_LOST	(1u << 5)	/* the key file no longer has its key */
#define PBFT_DF_KEY_EXPOSED	(1u << 6)	/* others may read the key file */
#define PBFT_DF_READ_ONLY	(1u << 7)	/* it cannot write a file that it will need to */
#define PBFT_DF_CONF_BROKEN	(1u << 8)	/* its cluster file is missing or invalid */
/* The daemon's cluster file differs from the running configuration. */
#define PBFT_DF_CONF_EDITED	(1u << 9)
#define PBFT_DF_PROGRAM_CHANGED	(1u << 10)	/* the service's program was changed on disk */
#define PBFT_DF_VOLATILE	(1u << 11)	/* its database or journal is in memory */
#define PBFT_DF_PROGRAM_BINARY	(1u << 12)	/* the program differs between architectures */

#define PBFT_LAST_ERROR_FILE	"last-error"	/* in the database directory */
#define PBFT_REPORTED_STATES	3
#define PBFT_LOSS_UNKNOWN	255

struct pbft_reported_line {
	__le64 age;		/* 0: there is none */
	u8 is_error;		/* else it is a warning */
	char text[183];
} __packed;

/* Times are in ns. Strings need not be terminated. Later releases may append fields. */
struct pbft_daemon_report {
	__le32 flags;		/* PBFT_DF_* */
	__le32 change;		/* the number of the last membership change */
	__le64 clock, uptime;
	char service[16];
	__le32 version;		/* of the program that executes */
	/* 1 + the version of the service that the daemon is ready to switch to; 0: none. */
	__le32 offered;
	__le64 program;		/* a checksum of the service's program; 0: built in */
	struct {
		/* A checkpoint, and the first bytes of its state digest; 0: none. */
		__le64 seq, digest;
	} __packed state[PBFT_REPORTED_STATES];
	__le64 diverged;	/* time since its state was found to differ; 0: it never was */
	__le64 map_size, disk_free, state_bytes;
	__le64 no_tcp;		/* members that it cannot connect to */
	__le64 unresolved;	/* members whose names it cannot resolve */
	__le64 awaited;		/* members that a pending change waits for */
	__le64 awaited_for;	/* how long that change has waited for them */
	u8 loss[PBFT_N_MAX];	/* percent of each voter's probes that did not arrive here */
	struct pbft_reported_line not_ready;	/* why it holds up the pending change */
	struct pbft_reported_line last_exit;	/* the error with which its last run ended */
	struct pbft_reported_line log;		/* its last warning, or a recent error */
} __packed;

/* What the local daemon sends to whoever connects to its socket. */
struct pbft_daemon_health {
	u32 size;		/* of this struct */
	u32 voters, members;
	u32 replaces;		/* the cluster has ReplaceAfter */
	struct {
		u64 age;	/* of the report; U64_MAX: there is none */
		char endpoint[PBFT_ENDPOINT_TEXT_LEN];
		struct pbft_daemon_report report;
	} of[PBFT_N_MAX];
};

/*
 * Set @addr to the daemon's socket, and return its length. The name is abstract, so that it belongs
 * to the network namespace as a kernel instance does.
 */
socklen_t pbft_daemon_socket(struct sockaddr_un *addr, const struct pbft_cluster *c, u32 self);

/* The voters, grouped by their state digest at checkpoint @seq. */
struct pbft_states {
	u64 seq;
	u32 count;
	u64 group[PBFT_N_MAX];	/* largest first */
};

/* Find the last checkpoint at which the reports of @who differ. Return false if there is none. */
bool pbft_states_differ(const struct pbft_daemon_health *s, u64 who, struct pbft_states *out);
/* Format the groups as "replicas 0 and 1 have one, replicas 2 and 3 another". Return @text. */
const char *pbft_states_text(char *text, size_t size, const struct pbft_states *states);

#endif /* PBFT_LIB_HEALTH_DAEMON_REPORT_H */
