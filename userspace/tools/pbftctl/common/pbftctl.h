/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the subcommands of pbftctl. */
#ifndef PBFT_TOOLS_PBFTCTL_COMMON_PBFTCTL_H
#define PBFT_TOOLS_PBFTCTL_COMMON_PBFTCTL_H

#include "lib/cli/connect.h"
#include "lib/config/cluster.h"
#include "lib/crypto/crypto.h"
#include "lib/ledger/chain.h"
#include "lib/netlink/netlink.h"
#include "lib/status/json.h"

enum exit_status {
	EXIT_OK = 0,
	EXIT_FAILED = 1,
	EXIT_USAGE = 2,
	EXIT_TIMEOUT = 3,
	EXIT_FINDINGS = 4,		/* the cluster works, but something is wrong */
	EXIT_UNSIGNED = 4,		/* of apply and invite: more administrators must sign */
	EXIT_STALLED = 5,
};

struct command {
	const char *name;
	const char *args;		/* the arguments, for the usage line */
	const char *summary;		/* a description in one line */
	const char *help;		/* the rest of --help; may be NULL */
	int (*run)(const struct command *cmd, int argc, char **argv);
};

extern const struct command cmd_check, cmd_cluster, cmd_del, cmd_doctor, cmd_down, cmd_genconf,
	cmd_genkey, cmd_journal, cmd_monitor, cmd_pubkey, cmd_recover, cmd_reload, cmd_rotate_key,
	cmd_setconf, cmd_show, cmd_showconf, cmd_syncconf, cmd_top, cmd_trace, cmd_up, cmd_wait;
extern const struct command cmd_apply, cmd_change, cmd_found, cmd_members, cmd_sign, cmd_submit;
extern const struct command cmd_begin, cmd_card, cmd_init, cmd_invite, cmd_join;
extern const struct command cmd_compact, cmd_snapshot, cmd_step_down, cmd_verify;

/* Flush the output, and return the exit status: @rc, or EXIT_FAILED if output was lost. */
int finish(const struct command *cmd, int rc);
/* Attribute error messages to @cmd, which may be NULL. */
void set_error_command(const struct command *cmd);

/* ---- util.c ------------------------------------------------------------ */

/* Print "pbftctl CMD: " and the message on stderr. Return EXIT_FAILED. */
int failed(const struct command *cmd, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
/* Like failed(), followed by the usage line. Return EXIT_USAGE. */
int usage_error(const struct command *cmd, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* The option --timeout, which sets a CLOCK_MONOTONIC *@deadline. */
#define TIMEOUT_OPTION(deadline)	{ "timeout", .parse = parse_deadline, .to = (deadline) }
const char *parse_deadline(void *deadline, const char *text);
/* The option --fingerprint, which sets a struct pbft_digest. */
#define FINGERPRINT_OPTION(digest)	{ "fingerprint", .parse = parse_fingerprint, .to = (digest) }
const char *parse_fingerprint(void *digest, const char *text);

/*
 * Parse the options, which may be at any position, and store @min to @max positional arguments in
 * @pos. Return 0 or EXIT_USAGE. --help and --version exit, and --json sets wants_json.
 */
int parse_args(const struct command *cmd, int argc, char **argv,
	       const struct opt *opts, int n_opts, const char **pos, int min,
	       int max);

/* Load the cluster file @path. Return 0, or an exit status after reporting the error. */
int load_cluster(const struct command *cmd, struct pbft_cluster *c,
		 const char *path);
/* If *@path is NULL, set it to the cluster file in the default locations. */
int find_cluster_path(const struct command *cmd, const char **path);
/* Load the cluster file of -c, or search the default locations if @path is NULL. */
int find_cluster(const struct command *cmd, struct pbft_cluster *c, const char *path);
/*
 * Return the default path of a file of instance @name: PBFT_CONF_DIR/NAME.ENDING, where @ending is
 * "conf" or "key". If it does not exist, report that @what is missing, and return NULL.
 */
const char *instance_file(const struct command *cmd, const char *name, const char *ending,
			  const char *what);
/* Warn if the client library does not support the cluster's MAC. */
void warn_unknown_mac(const struct command *cmd, const struct pbft_cluster *c);
/* Resolve the members' host names, and warn of those that fail. */
void resolve_cluster(const struct command *cmd, const struct pbft_cluster *c);
/*
 * Load a private key, and derive its public key. load_client_key() accepts a group-readable key
 * file. load_key(), which is for replicas and administrators, does not.
 */
int load_client_key(const struct command *cmd, u8 private_key[32], u8 public_key[32],
		    const char *path);
int load_key(const struct command *cmd, u8 private_key[32], u8 public_key[32],
	     const char *path);
/* Like load_key(), with the checks of the file that @load makes. */
int load_key_by(typeof(pbft_key_load) *load, const struct command *cmd, u8 private_key[32],
		u8 public_key[32], const char *path);
/* Report the error of a step of @l. Return EXIT_USAGE if there is no key file, else EXIT_FAILED. */
int login_failed(const struct command *cmd, const struct login *l);
/* Get the instance @name, and report an error if that fails. */
int get_instance(const struct command *cmd, struct pbft_nl *nl,
		 const char *name, struct pbft_nl_instance **in);
int set_failed(const struct command *cmd, struct pbft_nl *nl, const char *name);

/*
 * Print @text and free it. With --json, print it as the field @name of an object. If @text is NULL,
 * report that memory ran out.
 */
int print_file(const struct command *cmd, const char *name, char *text);
/* Write @key as text to a new file that only we can read. */
int write_key_file(const struct command *cmd, const char *path,
		   const u8 key[32]);
/* Make the files in the directory of @path durable. */
int sync_keys(const struct command *cmd, const char *path);

/* ---- find.c: finding replicas. An int result is 0, or an exit status after an error ---- */

int open_replica(const struct command *cmd, const char *name, struct pbft_nl **nl);
int open_events(const struct command *cmd, const char *name, struct pbft_nl **nl);
/*
 * List the replicas on this machine: those in the kernel, and those that run in userspace as
 * systemd services.
 */
int get_all(const struct command *cmd, struct pbft_nl_instance **list);
/* Does the kernel have the instance @name? */
bool has_instance(const char *name);
/* Do we see no replica on this machine, not even one that waits or has failed? */
bool no_replica_here(void);
/* If *@name is NULL, set it to the only replica on this machine. */
int default_instance(const struct command *cmd, const char **name);
/* Return the control socket for @name, valid until the next call, or NULL for a kernel instance. */
const char *control_path(const char *name);
bool is_listening(const char *path);
/* Does @name refer to a file or directory, and not to an instance or a systemd service? */
bool is_path(const char *name);
/* Return the directory of the database of @name, valid until the next call. It need not exist. */
const char *database_path(const char *name);

/* ---- absent.c ------------------------------------------------------------- */

/*
 * Report that this machine has no replica @name, or none at all if that is NULL. @module_error says
 * why the module is missing, and is NULL if it is not. Return EXIT_FAILED.
 */
int replica_absent(const struct command *cmd, const char *name, const char *module_error);
/* Is @name, which may be NULL, the machine or the id of a member in the default cluster file? */
bool is_machine(const char *name);

/* ---- client_names.c ------------------------------------------------------- */

/* Find the one client that is called @name. Return 0, or an exit status after reporting the error. */
int find_client(const struct command *cmd, const struct pbft_cluster *c, const char *name, u64 *id);
/* Load the cluster file that the daemon of @instance keeps. Without one, @c is empty. */
void load_client_names(struct pbft_cluster *c, const char *instance);

/* ---- ledger_output.c ------------------------------------------------------ */

/* A digest that is zero becomes an empty string. */
void put_digest(struct json_object *o, const char *key, const struct pbft_digest *d);
/* Add the object "restored", if the cluster has begun with a snapshot. */
void put_restored(struct json_object *o, const struct pbft_restored *r);
/* Say who has signed a proof, and in which cluster. */
void print_signers(FILE *f, const struct pbft_signers *s);
void put_signers(struct json_object *o, const struct pbft_signers *s);

/* ---- activity.c: daemons that run no replica ------------------------------ */

struct pbft_activity;

/* Read what the daemon of @name does, with printable strings. Return false if none runs. */
bool read_activity(const char *name, struct pbft_activity *a);
/* If the daemon of @name runs without its replica, return why, until the next call; else NULL. */
const char *activity_text(const char *name);
/* Return the name of the only systemd service whose daemon runs or has failed, or NULL. */
const char *only_service(void);

/* ---- change.c: an int result is 0, or an exit status after an error ------ */

/* Like find_cluster(), but fail if the cluster file has no administrators. */
int find_with_admins(const struct command *cmd, struct pbft_cluster *c, const char *path);

/* ---- wait.c --------------------------------------------------------------- */

/* Wait until the instance has finished its proactive recovery, or has gone down. */
int wait_recovered(const struct command *cmd, const char *name, u64 deadline);

/* ---- step_down.c ---------------------------------------------------------- */

/*
 * Before a replica in the kernel goes down, notify its peers, and let the next replica take over if
 * this one is the primary.
 */
void hand_over(struct pbft_nl *nl, const char *name);

/* ---- show.c --------------------------------------------------------------- */

struct json_object *cluster_json(const struct pbft_cluster *c);

/* ---- status.c: printing an instance's status ----------------------------- */

void print_status_line(FILE *f, const struct pbft_nl_status *st);
/* Return the progress of the state transfer in percent. st->fetch_total must not be 0. */
unsigned int fetch_percent(const struct pbft_nl_status *st);
/* Print the progress or the outcome of the current or last proactive recovery. */
void print_recovery(FILE *f, const struct pbft_nl_status *st);
void print_flags(FILE *f, const struct flag_name *names, u32 flags);
/* Return the counters that replica @in has for node @id, or NULL if it has none. */
const struct pbft_nl_peer *peer_of(const struct pbft_nl_instance *in, u32 id);

/* ---- diagnose.c ----------------------------------------------------------- */

/*
 * Find out from the replicas' health reports why replica @name makes no progress. With @ask,
 * request new reports and wait briefly for them. @why stays empty if no cause is found.
 */
void query_stall_reason(const char *name, const struct pbft_nl_status *st, bool ask,
			struct pbft_diagnosis *why);
/* Print each diagnosis in @why that print_status_line() does not show, prefixed with @before. */
void print_stall_reason(FILE *f, const char *before, const struct pbft_nl_status *st,
			const struct pbft_diagnosis *why);

/* Report that pbft_nl_get() has failed for the instance @name, and return the exit status. */
int query_failed(const struct command *cmd, struct pbft_nl *nl, const char *name);

#endif /* PBFT_TOOLS_PBFTCTL_COMMON_PBFTCTL_H */
