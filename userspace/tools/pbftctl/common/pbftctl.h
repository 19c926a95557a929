/* SPDX-License-Identifier: GPL-2.0 */
/* pbftctl: what its subcommands share. */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_PBFTCTL_H
#define PBFT_TOOLS_PBFTCTL_COMMON_PBFTCTL_H

#include "lib/config/cluster.h"
#include "lib/crypto/crypto.h"
#include "lib/netlink/netlink.h"
#include "lib/status/json.h"

enum exit_status {
	EXIT_OK = 0,
	EXIT_FAILED = 1,
	EXIT_USAGE = 2,
	EXIT_TIMEOUT = 3,
	EXIT_FINDINGS = 4,		/* the cluster works, but something is wrong */
	EXIT_STANDS_STILL = 5,
};

struct command {
	const char *name;
	const char *args;		/* as in a usage line */
	const char *summary;		/* one line */
	const char *help;		/* the rest; may be NULL */
	int (*run)(const struct command *cmd, int argc, char **argv);
};

extern const struct command cmd_check, cmd_cluster, cmd_del, cmd_doctor, cmd_down, cmd_genconf,
	cmd_genkey, cmd_journal, cmd_monitor, cmd_pubkey, cmd_recover, cmd_reload, cmd_rotate_key,
	cmd_setconf, cmd_show, cmd_showconf, cmd_syncconf, cmd_top, cmd_trace, cmd_up, cmd_wait;
extern const struct command cmd_change, cmd_found, cmd_members, cmd_sign, cmd_submit;

/* The exit status: @rc, unless what @cmd has printed is lost. That is said, too. */
int finish(const struct command *cmd, int rc);
/* Errors are those of @cmd, which may be NULL. */
void speak_for(const struct command *cmd);

/* ---- util.c ------------------------------------------------------------ */

/* "pbftctl CMD: " and a sentence on stderr. Return EXIT_FAILED. */
int failed(const struct command *cmd, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
/* The same with the usage line. Return EXIT_USAGE. */
int misused(const struct command *cmd, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* One --name, with a value unless it is a flag. */
struct opt {
	const char *name;
	char letter;			/* -o besides --output; 0: none */
	const char **value;
	bool *flag;
	struct values *values;		/* may stand several times */
};

#define VALUES_MAX	32

struct values {
	int count;
	const char *v[VALUES_MAX];
};

#define OPTS_MAX	12

/*
 * Options anywhere, @min to @max other words into @pos (the rest stays NULL).
 * Return 0 or EXIT_USAGE; --help prints and exits; --json sets wants_json.
 */
int parse_args(const struct command *cmd, int argc, char **argv,
	       const struct opt *opts, int n_opts, const char **pos, int min,
	       int max);

/* What nearly every command begins with: a cluster file, a key. */
int load_cluster(const struct command *cmd, struct pbft_cluster *c,
		 const char *path);
/* The same by -c; @path NULL: where the tools look by themselves. */
int find_cluster(const struct command *cmd, struct pbft_cluster *c, const char *path);
/*
 * Where a file of instance @name is if nobody says otherwise: NAME.conf or NAME.key, by @ending,
 * in PBFT_CONF_DIR. NULL after complaining that there is no @what.
 */
const char *instance_file(const struct command *cmd, const char *name, const char *ending,
			  const char *what);
/* Warn of a MAC that clients do not have. */
void look_at_mac(const struct command *cmd, const struct pbft_cluster *c);
int load_key(const struct command *cmd, u8 private_key[32], u8 public_key[32],
	     const char *path);
/* Exactly one instance. */
int get_instance(const struct command *cmd, struct pbft_nl *nl,
		 const char *name, struct pbft_nl_instance **in);
int set_failed(const struct command *cmd, struct pbft_nl *nl, const char *name);

/* Print @text and free it; in JSON it is the field @name. NULL stands for a lack of memory. */
int print_file(const struct command *cmd, const char *name, char *text);
/* Write @key as text to a new file that only we can read. */
int write_key_file(const struct command *cmd, const char *path,
		   const u8 key[32]);
/* Whatever was written where @path is survives a power cut. */
int sync_keys(const struct command *cmd, const char *path);

/* ---- find.c: kernel or userspace; these return 0, or an exit status after complaining ---- */

int open_replica(const struct command *cmd, const char *name, struct pbft_nl **nl);
int open_events(const struct command *cmd, const char *name, struct pbft_nl **nl);
/* The kernel's instances, and the services that run in userspace. */
int get_all(const struct command *cmd, struct pbft_nl_instance **list);
/* Set *@name if it is NULL. */
int the_only_one(const struct command *cmd, const char **name);
/* The socket that @name means, until the next call; NULL: it means an instance in the kernel. */
const char *control_path(const char *name);
bool runs_at(const char *path);

/* ---- change.c: likewise --------------------------------------------------- */

struct pbft_change;

/* As find_cluster(), for a file with administrators. */
struct key_proofs;
int find_founded(const struct command *cmd, struct pbft_cluster *c, const char *path);
int load_change(const struct command *cmd, struct pbft_change *ch, struct key_proofs *proofs,
		const char *path);

/* ---- wait.c --------------------------------------------------------------- */

/* Of what --timeout says, or NULL: CLOCK_MONOTONIC ns, 0: none. Return 0 or EXIT_USAGE. */
int get_deadline(const struct command *cmd, const char *timeout, u64 *deadline);
/* Until no recovery is under way, if only since the instance is down. */
int wait_recovered(const struct command *cmd, const char *name, u64 deadline);

/* ---- show.c --------------------------------------------------------------- */

struct json_object *cluster_json(const struct pbft_cluster *c);

/* ---- status.c: an instance for people and for programs ------------------- */

void print_status_line(FILE *f, const struct pbft_nl_status *st);
/* Of the state being fetched; st->fetch_total is not 0. */
unsigned int fetch_percent(const struct pbft_nl_status *st);
/* Of st->recovery, which is not none. */
void print_recovery(FILE *f, const struct pbft_nl_status *st);
void print_flags(FILE *f, const struct flag_name *names, u32 flags);
/* NULL: ourselves, or nothing is known of it. */
const struct pbft_nl_peer *peer_of(const struct pbft_nl_instance *in, u32 id);

/* ---- why.c ---------------------------------------------------------------- */

/* With @ask the others have a moment to answer. What cannot be told is empty. */
void find_why(const char *name, const struct pbft_nl_status *st, bool ask, struct pbft_why *why);
/* Each sentence that the status line does not have, behind @before. */
void print_why(FILE *f, const char *before, const struct pbft_nl_status *st,
	       const struct pbft_why *why);

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_PBFTCTL_H */
