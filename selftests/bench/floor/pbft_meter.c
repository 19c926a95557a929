// SPDX-License-Identifier: GPL-2.0
/*
 * pbft_meter.ko divides one processor's time among the machines of a cluster, each of which is a
 * network namespace. Under QEMU's icount, the cycle counter counts instructions. The meter reads it
 * at tracepoints, and gives each interval to the machine whose task, packet or work item ran.
 *
 * It also follows the critical path of one client's operations. Each replica has a logical clock,
 * which its own work advances. A datagram carries the sender's clock, plus one hop, to the
 * receiver. So the reply that completes the client's quorum shows the longest chain of work that it
 * depends on, as if each replica had its own processor and the network were slow.
 *
 * Write these commands to /proc/pbft_meter, and then read the results from it:
 *	machine I		the writer's namespace is replica I, or the client if I is CLIENT
 *	run SKIP COUNT QUORUM	skip this many operations, and measure the next COUNT
 */
#include <linux/hash.h>
#include <linux/ip.h>
#include <linux/jhash.h>
#include <linux/module.h>
#include <linux/netdevice.h>
#include <linux/nsproxy.h>
#include <linux/proc_fs.h>
#include <linux/sched/signal.h>
#include <linux/seq_file.h>
#include <linux/sort.h>
#include <linux/timex.h>
#include <linux/tracepoint.h>
#include <linux/udp.h>

#include "core/base/wire.h"
#include "path.h"

#define CLIENT		REPLICAS
#define NOBODY		(CLIENT + 1)	/* the bridge, interrupts, the idle task and the shell */
#define TABLE_BITS	14

/* THREAD is any thread but a process's first. It is not on the critical path. */
enum context { SOFTIRQ, WORKER, PROCESS, THREAD, CONTEXTS };

struct frame {
	u8 machine, context;
};

static struct net *nets[NOBODY];
/* The running task, and the softirq and interrupt that are nested in it. */
static struct frame stack[3];
static unsigned int depth;
static cycles_t since;

/* Maps a work item or a worker to its machine, and a datagram to its sender's clock. */
static struct {
	u64 key, value;
} table[1 << TABLE_BITS];

static struct {
	struct paths paths;
	u64 last_sender, last_seq;	/* identify the client's newest operation */
	u64 first_batch, last_batch;
	struct {
		u64 used[CONTEXTS], wakeups, clock;
		u64 voted_for;		/* the batch of the last PREPARE that it has received */
		u32 prepares;		/* how many of those it has received */
	} machine[NOBODY + 1];
	u32 surplus;		/* replies that have left after more PREPAREs than they need */
} run;

static bool measuring(void)
{
	return path_is_measured(&run.paths, run.paths.operations);
}

static void remember(u64 key, u64 value)
{
	table[hash_64(key, TABLE_BITS)] = (typeof(*table)){ key, value };
}

static u64 recall(u64 key, u64 otherwise)
{
	const u32 at = hash_64(key, TABLE_BITS);

	return table[at].key == key ? table[at].value : otherwise;
}

static u8 machine_of(const struct net *net)
{
	u8 i = 0;

	while (i < NOBODY && nets[i] != net)
		i++;
	return i;
}

/* ---- dividing the time ------------------------------------------------------------- */

struct probe {
	unsigned long flags;
	u64 elapsed;
};

/* The time between probe_begin() and probe_end() belongs to nobody. */
static __always_inline struct probe probe_begin(void)
{
	struct probe p;

	local_irq_save(p.flags);
	p.elapsed = get_cycles() - since;
	return p;
}

static __always_inline void probe_end(const struct probe *p)
{
	since = get_cycles();
	local_irq_restore(p->flags);
}

/* Give the time before this probe to the running context. */
static void charge(const struct probe *p)
{
	const struct frame *f = &stack[depth];

	if (measuring())
		run.machine[f->machine].used[f->context] += p->elapsed;
	if (f->context != THREAD)
		run.machine[f->machine].clock += p->elapsed;
}

static void on_switch(void *data, bool preempt, struct task_struct *prev, struct task_struct *next)
{
	const struct probe p = probe_begin();
	const struct nsproxy *ns = next->nsproxy;

	charge(&p);
	depth = 0;
	if (next->flags & PF_KTHREAD)
		stack[0] = (struct frame){ recall((uintptr_t)next, NOBODY), WORKER };
	else
		stack[0] = (struct frame){ ns ? machine_of(ns->net_ns) : NOBODY,
					   thread_group_leader(next) ? PROCESS : THREAD };
	run.machine[stack[0].machine].wakeups += measuring();
	probe_end(&p);
}

static void on_interrupt(void *data)
{
	const struct probe p = probe_begin();

	charge(&p);
	if (depth < ARRAY_SIZE(stack) - 1)
		stack[++depth] = (struct frame){ NOBODY, SOFTIRQ };
	probe_end(&p);
}

static void on_return(void *data)
{
	const struct probe p = probe_begin();

	charge(&p);
	depth -= !!depth;
	probe_end(&p);
}

static void on_queue_work(void *data, int cpu, void *pool, struct work_struct *work)
{
	const struct probe p = probe_begin();

	charge(&p);
	if (stack[depth].machine != NOBODY)
		remember((uintptr_t)work, stack[depth].machine);
	probe_end(&p);
}

/* A worker has woken up for @work, so that machine also pays for the wake-up. */
static void on_work(void *data, struct work_struct *work)
{
	const struct probe p = probe_begin();

	stack[0].machine = recall((uintptr_t)work, NOBODY);
	remember((uintptr_t)current, stack[0].machine);
	charge(&p);
	probe_end(&p);
}

/* ---- following datagrams ----------------------------------------------------------- */

struct datagram {
	struct iphdr ip;
	struct udphdr udp;
	struct pbft_hdr h;	/* even an encrypted datagram has it in the clear */
} __packed;

/* Copy the headers of @skb to @d. Return a key that identifies it, or 0 if it is not ours. */
static u64 identify(const struct sk_buff *skb, struct datagram *d)
{
	if (skb->protocol != htons(ETH_P_IP) ||
	    skb_copy_bits(skb, skb_network_offset(skb), d, sizeof(*d)) ||
	    d->ip.protocol != IPPROTO_UDP || le32_to_cpu(d->h.magic) != PBFT_MAGIC)
		return 0;
	return (u64)jhash(&d->h, sizeof(d->h), 0) << 32 | (__force u32)d->ip.daddr;
}

static int compare(const void *a, const void *b)
{
	return (*(const u64 *)a > *(const u64 *)b) - (*(const u64 *)a < *(const u64 *)b);
}

/* The client sends a request or a READ. If it is a new one, the previous operation has ended. */
static void client_sends(const struct pbft_hdr *h)
{
	const u64 sender = (u64)h->type << 32 | le32_to_cpu(h->sender), seq = le64_to_cpu(h->seq);

	if (sender == run.last_sender && seq == run.last_seq)
		return;
	run.last_sender = sender;
	run.last_seq = seq;
	path_begin(&run.paths);
}

/*
 * A backup needs the proposer's vote, its own, and the PREPAREs of the rest of a quorum. One more
 * would advance its clock, although its reply does not depend on it.
 */
static void count_surplus(u8 backup, u64 seq)
{
	typeof(*run.machine) *m = &run.machine[backup];

	run.surplus += m->voted_for == seq && m->prepares + 2 > run.paths.quorum;
	m->prepares = 0;
}

static void count_prepare(u8 to, u64 seq)
{
	typeof(*run.machine) *m = &run.machine[to];

	m->prepares = m->voted_for == seq ? m->prepares + 1 : 1;
	m->voted_for = seq;
}

static void on_send(void *data, struct sk_buff *skb)
{
	const struct probe p = probe_begin();
	const u8 from = machine_of(dev_net(skb->dev));
	struct datagram d;
	const u64 key = from == NOBODY ? 0 : identify(skb, &d);

	/* A tasklet or a timer shows only by what it sends for whom it runs. */
	if (key && stack[depth].context <= WORKER)
		stack[depth].machine = from;
	charge(&p);
	/* A busy client may pack so many operations that it sends nothing but fragments. */
	if (key && from == CLIENT && (d.h.type == PBFT_REQUEST || d.h.type == PBFT_READ ||
				      (d.h.type == PBFT_FRAGMENT && !run.paths.quorum)))
		client_sends(&d.h);
	if (key)
		remember(key, from == CLIENT ? run.paths.operations * OPERATION :
			      run.machine[from].clock);
	if (key && from && d.h.type == PBFT_REPLY && measuring())
		count_surplus(from, run.last_batch);
	if (key && d.h.type == PBFT_COMMIT && measuring()) {
		run.last_batch = max_t(u64, run.last_batch, le64_to_cpu(d.h.seq));
		run.first_batch = run.first_batch ?: run.last_batch;
	}
	probe_end(&p);
}

static void on_receive(void *data, struct sk_buff *skb)
{
	const struct probe p = probe_begin();
	const u8 to = machine_of(dev_net(skb->dev));
	struct datagram d;
	const u64 key = to == NOBODY ? 0 : identify(skb, &d);
	const u64 sent = key ? recall(key, 0) + HOP : 0;
	/* A datagram of the previous run would put all clocks ahead of this one's operations. */
	const u64 clock = sent / OPERATION <= run.paths.operations ? sent : 0;

	charge(&p);
	stack[depth].machine = to;
	run.machine[to].clock = max(run.machine[to].clock, clock);
	if (key && to == CLIENT && (d.h.type == PBFT_REPLY || d.h.type == PBFT_READ_REPLY))
		path_reply(&run.paths, clock);
	if (key && (d.h.type == PBFT_PREPARE || d.h.type == PBFT_PREPARE_EARLY))
		count_prepare(to, le64_to_cpu(d.h.seq));
	probe_end(&p);
}

/* ---- commands and results ---------------------------------------------------------- */

static ssize_t meter_write(struct file *file, const char __user *from, size_t len, loff_t *at)
{
	char line[64] = "";
	u32 a, b, c;

	if (len >= sizeof(line) || copy_from_user(line, from, len))
		return -EINVAL;
	if (sscanf(line, "machine %u", &a) == 1 && a <= CLIENT) {
		nets[a] = current->nsproxy->net_ns;	/* only ever compared */
		return len;
	}
	if (sscanf(line, "run %u %u %u", &a, &b, &c) != 3)
		return -EINVAL;
	local_irq_disable();
	memset(&run, 0, sizeof(run));
	run.paths.skip = a;
	run.paths.count = b;
	run.paths.quorum = c;
	local_irq_enable();
	return len;
}

/*
 * Return the mean of the sorted paths, without the @first shortest and longest. They cluster around a
 * few lengths, by the order in which the machines get the processor, so a median would jump.
 */
static u64 mean_path(u32 first)
{
	const u32 count = run.paths.n_paths - 2 * first;
	u64 sum = 0;

	for (u32 i = first; i < first + count; i++)
		sum += run.paths.path[i] % HOP;
	return count ? sum / count : 0;
}

/* Print a JSON object. A machine is a list of its time in each context, and its wake-ups. */
static int meter_show(struct seq_file *s, void *unused)
{
	struct paths *p = &run.paths;
	const u32 measured = clamp(p->operations, p->skip, p->skip + p->count) - p->skip;

	sort(p->path, p->n_paths, sizeof(*p->path), compare, NULL);
	seq_printf(s, "{\"replies\":%u,\"surplus\":%u,", p->n_replies, run.surplus);
	seq_printf(s, "\"operations\":%u,\"batches\":%llu,\"mean\":%llu,\"path\":%llu,\"hops\":%llu,\"machines\":[",
		   measured, run.last_batch - run.first_batch + !!run.last_batch, mean_path(0),
		   mean_path(p->n_paths / 4), p->path[p->n_paths / 2] / HOP);
	for (int i = 0; i <= CLIENT; i++) {
		const u64 *used = run.machine[i].used;

		seq_printf(s, "%s[%llu,%llu,%llu,%llu,%llu]", i ? "," : "", used[SOFTIRQ],
			   used[WORKER], used[PROCESS], used[THREAD], run.machine[i].wakeups);
	}
	seq_puts(s, "]}\n");
	return 0;
}

static int meter_open(struct inode *inode, struct file *file)
{
	return single_open(file, meter_show, NULL);
}

static const struct proc_ops meter_ops = {
	.proc_open = meter_open, .proc_read = seq_read, .proc_write = meter_write,
	.proc_release = single_release,
};

/* ---- setup and teardown ------------------------------------------------------------ */

/* Each function takes only the first arguments of its tracepoint. */
static struct {
	const char *name;
	void *fn;
	struct tracepoint *point;
} probes[] = {
	{ "softirq_exit", on_return }, { "softirq_entry", on_interrupt },
	{ "local_timer_exit", on_return }, { "local_timer_entry", on_interrupt },
	{ "sched_switch", on_switch }, { "workqueue_queue_work", on_queue_work },
	{ "workqueue_execute_start", on_work }, { "net_dev_queue", on_send },
	{ "netif_receive_skb", on_receive },
};

static void attach(struct tracepoint *point, void *attached)
{
	for (int i = 0; i < ARRAY_SIZE(probes); i++) {
		if (strcmp(point->name, probes[i].name) ||
		    tracepoint_probe_register(point, probes[i].fn, NULL))
			continue;
		probes[i].point = point;
		++*(int *)attached;
	}
}

static void detach(void)
{
	for (int i = 0; i < ARRAY_SIZE(probes); i++)
		if (probes[i].point)
			tracepoint_probe_unregister(probes[i].point, probes[i].fn, NULL);
	tracepoint_synchronize_unregister();
}

static int __init meter_init(void)
{
	int attached = 0;

	if (num_possible_cpus() > 1)
		return -EOPNOTSUPP;
	for_each_kernel_tracepoint(attach, &attached);
	if (attached == ARRAY_SIZE(probes) && proc_create("pbft_meter", 0600, NULL, &meter_ops))
		return 0;
	detach();
	return -ENOENT;
}

static void __exit meter_exit(void)
{
	remove_proc_entry("pbft_meter", NULL);
	detach();
}

module_init(meter_init);
module_exit(meter_exit);
MODULE_DESCRIPTION("divides a processor's time among network namespaces");
MODULE_LICENSE("GPL");
