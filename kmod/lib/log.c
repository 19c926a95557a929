// SPDX-License-Identifier: GPL-2.0
/*
 * An instance runs without a daemon, too. So each line goes to the kernel's log at once, and is
 * kept until a daemon has received it. If too many wait, the oldest are replaced by their number.
 */
#include <linux/ktime.h>
#include <linux/math64.h>
#include <linux/printk.h>
#include "instance.h"

#define PRINT_INTERVAL	(10 * HZ)
#define PRINT_BURST	50

static void print(struct pbft_instance *inst, const struct pbft_line *line)
{
	/* The kernel begins its line about the suppressed ones with this name. */
	if (line->level != PBFT_LEVEL_ERROR && !___ratelimit(&inst->log.limit, KBUILD_MODNAME))
		return;
	if (line->level == PBFT_LEVEL_ERROR)
		pr_err("instance %s: %s\n", inst->name, line->text);
	else if (line->level == PBFT_LEVEL_WARNING)
		pr_warn("instance %s: %s\n", inst->name, line->text);
	else if (line->level == PBFT_LEVEL_NOTICE)
		pr_notice("instance %s: %s\n", inst->name, line->text);
	else
		pr_info("instance %s: %s\n", inst->name, line->text);
}

void pbft_log_wake(struct pbft_instance *inst)
{
	lockdep_assert_held(&inst->lock);
	if (inst->daemon.portid && pbft_log_waits(&inst->log))
		queue_delayed_work(pbft_wq, &inst->daemon.work, 0);
}

static __printf(3, 4) void write_line(struct pbft_event_log *events, enum pbft_level level,
				      const char *fmt, ...)
{
	struct pbft_instance *inst = container_of(events, struct pbft_instance, log.events);
	struct pbft_line *line = &inst->log.line[inst->log.written++ % PBFT_LINES_KEPT];
	va_list args;

	line->at = ktime_get_boottime_ns();
	line->level = level;
	va_start(args, fmt);
	vsnprintf(line->text, sizeof(line->text), fmt, args);
	va_end(args);
	print(inst, line);
	pbft_log_wake(inst);
}

u64 pbft_log_next(const struct pbft_log *log, struct pbft_line *line)
{
	const u64 waiting = log->written - log->delivered;
	size_t len;
	u64 age;

	if (waiting > PBFT_LINES_KEPT) {
		line->level = PBFT_LEVEL_WARNING;
		snprintf(line->text, sizeof(line->text),
			 "earlier events of the replica are missing here (%llu): see the kernel's log",
			 waiting - PBFT_LINES_KEPT);
		return log->written - PBFT_LINES_KEPT;
	}
	*line = log->line[log->delivered % PBFT_LINES_KEPT];
	age = div_u64(ktime_get_boottime_ns() - line->at, NSEC_PER_SEC);
	len = strlen(line->text);
	if (age)
		snprintf(line->text + len, sizeof(line->text) - len, " (%llu s ago)", age);
	return log->delivered + 1;
}

void pbft_log_init(struct pbft_log *log)
{
	log->events.write = write_line;
	ratelimit_state_init(&log->limit, PRINT_INTERVAL, PRINT_BURST);
}
