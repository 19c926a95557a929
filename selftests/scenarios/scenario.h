/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Scenarios: a simulated cluster in which every packet waits to be delivered explicitly.
 * runner.c reads the files and compares the output, world.c keeps the packets and the
 * transcript, and commands.c dispatches the commands. traffic.c implements those for packets,
 * faults.c those for faults, and members.c those for membership changes. until.c runs to a
 * condition, forge.c builds Byzantine messages, and simulate.c runs a simulator seed.
 */
#ifndef SCENARIO_H
#define SCENARIO_H

#include "../sim/check/checker.h"

#define WAITING_MAX	20000
#define OUTPUT_MAX	(256 * 1024)
#define NAMES_MAX	200
#define RULES_MAX	16
#define OLD_MAX		4000

struct waiting {
	struct sim *sim;	/* the epoch in which the packet was sent */
	u32 from, to;
	struct pbft_buf *buf;
};

/* A packet filter of the "hold" and "lose" commands: [FROM->TO] [TYPE] [view=] [seq=]. */
struct rule {
	char text[200];
	char *args[8];
	u32 count;
};

struct rules {
	struct rule rule[RULES_MAX];
	u32 count;
};

struct scenario {
	struct sim *sim;	/* the epoch to which commands apply */
	struct waiting waiting[WAITING_MAX];
	u32 count;
	u64 isolated;		/* replicas whose packets are dropped, in both directions */
	u64 silent;		/* replicas whose cores' messages are suppressed */
	struct rules held;	/* these packets wait for an explicit deliver */
	struct rules lost;	/* these packets are dropped */
	struct waiting old[OLD_MAX];	/* delivered packets, for the "replay" command */
	u32 old_count;
	u64 stalled[PBFT_N_MAX];	/* for each daemon, the peers to which it sends no state */
	/* For each client, the replicas at which its MACs are invalid. */
	u64 spoiled[SIM_CLIENTS_MAX];
	bool show_status;	/* include STATUS messages in the transcript */
	char shown[200];	/* show only transcript lines with one of these words; empty: all */
	bool once;		/* show repeated lines of a command only once */
	u64 lines[2000];	/* hashes of the lines that the current command has printed */
	u32 line_count;
	char awaited[32];	/* words that "until line=" waits for; a match sets @seen */
	bool seen;
	struct pbft_digest forged;	/* digest of the last forged VIEW-CHANGE */
	u32 forging;		/* id + 1 of the replica that is sending a forged message, or 0 */
	char *out;
	size_t out_len;
	/*
	 * The last transcript line of a sent message, not printed yet, so that further receivers of
	 * the same message can be added to it.
	 */
	char held_from[16], held_to[256], held_text[256];
	struct {
		char hex[9], name[16];
	} names[NAMES_MAX];
	u32 name_count;
};

extern struct scenario scene;

/* world.c */
bool scene_packet(struct sim *sim, u32 from, u32 to, struct pbft_buf *buf);
void scene_line(struct sim *sim, const char *line);
void scene_flush(void);
void scene_print(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void scene_start(const struct sim_plan *plan);
void scene_end(void);
void scene_run(u64 ns);
void scene_deliver(u32 index);
void scene_drop(u32 index);
const char *scene_digest(const struct pbft_digest *d);
bool scene_has_words(const char *line, const char *words);
bool scene_wanted(const struct waiting *w, char **args, u32 count);
bool scene_held(const struct waiting *w);
void scene_cut_daemons(void);

/* commands.c: run one command. Return: NULL, or an error message. */
const char *scene_command(char *line);
/* Make a client issue @times operations: @scripted each time, or random ones if that is NULL. */
void scene_issue(struct sim_client *c, struct kv_op *scripted, u32 times);

/* traffic.c */
const char *cmd_deliver(char **args, u32 count);
const char *cmd_drop(char **args, u32 count);
const char *cmd_waiting(char **args, u32 count);
const char *cmd_hold(char **args, u32 count);
const char *cmd_lose(char **args, u32 count);
const char *cmd_replay(char **args, u32 count);
const char *cmd_show(char **args, u32 count);
const char *cmd_isolate(char **args, u32 count);
const char *cmd_silence(char **args, u32 count);

/* faults.c */
const char *cmd_crash(char **args, u32 count);
const char *cmd_restart(char **args, u32 count);
const char *cmd_daemon(char **args, u32 count);
const char *cmd_reboot(char **args, u32 count);
const char *cmd_stand(char **args, u32 count);
const char *cmd_full(char **args, u32 count);
const char *cmd_step_down(char **args, u32 count);
const char *cmd_force_checkpoint(char **args, u32 count);
const char *cmd_pause(char **args, u32 count);
const char *cmd_clock(char **args, u32 count);
const char *cmd_stall(char **args, u32 count);
const char *cmd_spoil(char **args, u32 count);
const char *cmd_corrupt(char **args, u32 count);

/* members.c */
const char *cmd_change(char **args, u32 count);
const char *cmd_vote(char **args, u32 count);
const char *cmd_move(char **args, u32 count);
const char *cmd_cut(char **args, u32 count);
const char *cmd_follow(char **args, u32 count);
const char *cmd_steal(char **args, u32 count);

/* simulate.c */
const char *cmd_simulate(char **args, u32 count);

/* until.c */
const char *cmd_until(char **args, u32 count);

/* forge.c */
const char *scene_forge(u32 from, u64 to, const char *type, char **args, u32 count);

/* commands.c: parsing of arguments */
const char *arg_value(char **args, u32 count, const char *name);
u64 arg_number(char **args, u32 count, const char *name, u64 otherwise);
bool arg_flag(char **args, u32 count, const char *name);
bool parse_set(const char *s, char letter, u32 n, u64 *set);
bool parse_replicas(const char *s, u64 *set);
bool parse_client(const char *s, u32 *index);
bool parse_time(const char *s, u64 *ns);
bool parse_digest(const char *s, struct pbft_digest *d);

#endif /* SCENARIO_H */
