// SPDX-License-Identifier: GPL-2.0
/*
 * failsites.ko fails each allocation site of pbft.ko once, on request. It needs kprobes but no
 * fault injection, so Debian's kernel is enough. For test machines only.
 *
 * A site (struct place) is a call of an allocator in pbft.ko, together with its caller in
 * pbft.ko and its context: a softirq (packets, timers), a worker or a task (netlink). Only the
 * functions that pbft.ko calls directly are probed, so the return address identifies the caller.
 * Allocations that a softirq makes for others inside pbft.ko's local_bh_enable() are therefore
 * not affected.
 *
 * Load it before pbft.ko. In /sys/kernel/debug/failsites:
 *	fail		Write some of the contexts "softirq worker task". The next allocation in one
 *			of them fails, unless its site has failed before, and the file is cleared.
 *			If a number N follows, the file stays set, and N allocations succeed
 *			after each failure.
 *	failed		the sites that have failed, one a line: CONTEXT SITE FUNCTION CALLER
 *	functions	the functions that can be made to fail on this kernel
 *	longest		Atomic allocations of more bytes than this always fail, as on a machine
 *			with fragmented memory. 0 disables that.
 *	fragmented	the number of allocations that have failed because of "longest"
 */
#include <linux/atomic.h>
#include <linux/debugfs.h>
#include <linux/err.h>
#include <linux/kallsyms.h>
#include <linux/kprobes.h>
#include <linux/module.h>
#include <linux/preempt.h>
#include <linux/ptrace.h>
#include <linux/sched.h>
#include <linux/seq_file.h>
#include <linux/stacktrace.h>
#include <linux/uaccess.h>

#define TARGET		"pbft"
#define PLACES_MAX	1024
#define FRAMES_MAX	16
#define NAME_MAX_LEN	80

enum who { SOFTIRQ, WORKER, TASK, WHO_COUNT };

static const char *const who_names[] = { "softirq", "worker", "task" };

/* ---- what can fail, and how -------------------------------------------------------- */

static notrace noinline void *return_null(void)
{
	return NULL;
}

/* Return -ENOMEM, for functions that return either an error pointer or an int. */
static notrace noinline void *return_error(void)
{
	return ERR_PTR(-ENOMEM);
}

/* The allocator names of all tested kernels. Each kernel has only some of them. */
static const struct {
	const char *name;
	void *(*instead)(void);
	bool sized;		/* called with a size and flags */
} functions[] = {
	{ "__kmalloc", return_null, true },
	{ "__kmalloc_noprof", return_null, true },
	{ "kmalloc_trace", return_null },
	{ "__kmalloc_cache_noprof", return_null },
	{ "kmalloc_large", return_null },
	{ "kvmalloc_node", return_null },
	{ "__kvmalloc_node_noprof", return_null },
	{ "__alloc_percpu_gfp", return_null },
	{ "pcpu_alloc_noprof", return_null },
	{ "__alloc_skb", return_null, true },
	{ "__pskb_pull_tail", return_null },
	{ "alloc_workqueue", return_null },
	{ "crypto_alloc_shash", return_error },
	{ "dst_cache_init", return_error },
	{ "genl_register_family", return_error },
	{ "ip_route_output_flow", return_error },
	{ "ip6_dst_lookup_flow", return_error },
	{ "kernel_read", return_error },
	{ "kernel_write", return_error },
	{ "register_pernet_subsys", return_error },
	{ "shmem_file_write_iter", return_error },
	{ "udp_sock_create4", return_error },
	{ "udp_sock_create6", return_error },
	{ "__xa_alloc_cyclic", return_error },
	{ "__xa_insert", return_error },
};

static struct kprobe probes[ARRAY_SIZE(functions)];

/* ---- choosing the call sites that fail ---- */

struct place {
	/* Addresses change when pbft.ko is reloaded, so sites are also identified by name. */
	unsigned int load;
	unsigned long site, caller;
	enum who who;
	unsigned int function;
	char site_name[NAME_MAX_LEN], caller_name[NAME_MAX_LEN];
};

static struct module *target;
static unsigned int load;		/* how often pbft.ko has been loaded */
static unsigned long wanted;		/* contexts in which to fail: a bit for each enum who */
static unsigned int distance;		/* allocations between failures; 0: fail only once */
/* A try-lock around decide(). An allocation that finds it taken is not failed. */
static atomic_t deciding;
static struct place places[PLACES_MAX];
static unsigned int place_count;

static enum who who_runs(void)
{
	if (in_serving_softirq())
		return SOFTIRQ;
	return current->flags & PF_WQ_WORKER ? WORKER : TASK;
}

/* Format an address as "function+0x12", or as "-" if it is outside pbft.ko. */
static void name_of(char *name, unsigned long address)
{
	char buf[KSYM_SYMBOL_LEN];

	strscpy(name, "-", NAME_MAX_LEN);
	if (!address)
		return;
	sprint_symbol(buf, address);
	buf[strcspn(buf, "/")] = 0;
	strscpy(name, buf, NAME_MAX_LEN);
}

/*
 * Return the caller of the function that contains @site, if it is also in pbft.ko. Depending on
 * the unwinder, @site may or may not follow the probed function in the trace.
 */
static unsigned long caller_of(const struct module *mod, unsigned long probed,
			       unsigned long site)
{
	unsigned long frames[FRAMES_MAX];
	unsigned int n = stack_trace_save(frames, FRAMES_MAX, 0), i;

	for (i = 0; i < n; i++)
		if (frames[i] - probed <= 16)
			break;
	i++;
	if (i < n && frames[i] == site)
		i++;
	return i < n && within_module(frames[i], mod) ? frames[i] : 0;
}

static bool same_address(const struct place *a, const struct place *b)
{
	return a->load == b->load && a->site == b->site && a->caller == b->caller &&
	       a->who == b->who;
}

static bool same_name(const struct place *a, const struct place *b)
{
	return a->who == b->who && !strcmp(a->site_name, b->site_name) &&
	       !strcmp(a->caller_name, b->caller_name);
}

/* Record the call site @here. Return true if no failure has been injected there yet. */
static bool is_new(struct place *here)
{
	unsigned int i;

	for (i = 0; i < place_count; i++)
		if (same_address(&places[i], here))
			return false;
	name_of(here->site_name, here->site);
	name_of(here->caller_name, here->caller);
	for (i = 0; i < place_count; i++) {
		if (same_name(&places[i], here)) {
			places[i] = *here;
			return false;
		}
	}
	if (place_count == PLACES_MAX)
		return false;
	places[place_count] = *here;
	/* Publish the site before the count. Pairs with failed_show(). */
	smp_store_release(&place_count, place_count + 1);
	return true;
}

/*
 * Decide whether this allocation fails. The caller holds @deciding, which protects the static
 * variables.
 */
static bool decide(const struct module *mod, const struct kprobe *p, unsigned long site)
{
	static struct place here;
	static unsigned int spared;

	here.who = who_runs();
	if (!(READ_ONCE(wanted) & BIT(here.who)))
		return false;
	if (spared) {
		spared--;
		return false;
	}
	here.load = load;
	here.site = site;
	here.caller = caller_of(mod, (unsigned long)p->addr, site);
	here.function = p - probes;
	if (!is_new(&here))
		return false;
	spared = READ_ONCE(distance);
	if (!spared)
		WRITE_ONCE(wanted, 0);
	return true;
}

static u32 longest;
static atomic_t fragmented;

static bool too_long(const struct kprobe *p, struct pt_regs *regs)
{
	u32 most = READ_ONCE(longest);

	if (!most || !functions[p - probes].sized || regs_get_kernel_argument(regs, 0) <= most ||
	    regs_get_kernel_argument(regs, 1) & __GFP_DIRECT_RECLAIM)
		return false;
	atomic_inc(&fragmented);
	return true;
}

static bool is_due(const struct module *mod, const struct kprobe *p, unsigned long site)
{
	bool fails;

	if (!READ_ONCE(wanted) || atomic_cmpxchg_acquire(&deciding, 0, 1))
		return false;
	fails = decide(mod, p, site);
	atomic_set_release(&deciding, 0);
	return fails;
}

/* The return address, on entry to a function. */
static unsigned long call_site(struct pt_regs *regs)
{
#ifdef CONFIG_ARM64
	return procedure_link_pointer(regs);
#else
	return regs_get_kernel_stack_nth(regs, 0);
#endif
}

static int probed(struct kprobe *p, struct pt_regs *regs)
{
	unsigned long site = call_site(regs);
	struct module *mod = READ_ONCE(target);

	if (!mod || !within_module(site, mod) || (!too_long(p, regs) && !is_due(mod, p, site)))
		return 0;
	instruction_pointer_set(regs, (unsigned long)functions[p - probes].instead);
	return 1;
}

/*
 * This empty post handler keeps the kernel from optimizing the kprobe into a jump. An optimized
 * kprobe could not redirect execution to make the allocation fail.
 */
static void after(struct kprobe *p, struct pt_regs *regs, unsigned long flags)
{
}

/* ---- tracking the loading and unloading of pbft.ko ---- */

static int module_changes(struct notifier_block *nb, unsigned long state, void *data)
{
	struct module *mod = data;

	if (strcmp(mod->name, TARGET))
		return NOTIFY_DONE;
	if (state == MODULE_STATE_COMING) {
		load++;
		WRITE_ONCE(target, mod);
	} else if (state == MODULE_STATE_GOING) {
		WRITE_ONCE(target, NULL);
	}
	return NOTIFY_DONE;
}

static struct notifier_block notifier = { .notifier_call = module_changes };

/* ---- debugfs files ---- */

static int fail_show(struct seq_file *m, void *unused)
{
	unsigned long who, now = READ_ONCE(wanted);

	for_each_set_bit(who, &now, WHO_COUNT)
		seq_printf(m, "%s\n", who_names[who]);
	return 0;
}

static int fail_open(struct inode *inode, struct file *file)
{
	return single_open(file, fail_show, NULL);
}

static ssize_t fail_write(struct file *file, const char __user *data, size_t len, loff_t *pos)
{
	unsigned long now = 0;
	unsigned int n = 0;
	char buf[64], *rest = buf, *word;
	int who;

	if (len >= sizeof(buf))
		return -EINVAL;
	if (copy_from_user(buf, data, len))
		return -EFAULT;
	buf[len] = 0;
	while ((word = strsep(&rest, " \n"))) {
		if (!*word || !kstrtouint(word, 10, &n))
			continue;
		who = match_string(who_names, WHO_COUNT, word);
		if (who < 0)
			return who;
		now |= BIT(who);
	}
	WRITE_ONCE(distance, n);
	WRITE_ONCE(wanted, now);
	return len;
}

static const struct file_operations fail_fops = {
	.owner = THIS_MODULE,
	.open = fail_open,
	.read = seq_read,
	.write = fail_write,
	.llseek = seq_lseek,
	.release = single_release,
};

static int failed_show(struct seq_file *m, void *unused)
{
	/* Pairs with smp_store_release() in is_new(). */
	unsigned int n = smp_load_acquire(&place_count), i;

	for (i = 0; i < n; i++)
		seq_printf(m, "%s %s %s %s\n", who_names[places[i].who], places[i].site_name,
			   functions[places[i].function].name, places[i].caller_name);
	return 0;
}
DEFINE_SHOW_ATTRIBUTE(failed);

static int functions_show(struct seq_file *m, void *unused)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(functions); i++)
		if (probes[i].addr)
			seq_printf(m, "%s\n", functions[i].name);
	return 0;
}
DEFINE_SHOW_ATTRIBUTE(functions);

static struct dentry *dir;

/* ---- module init and exit ---- */

static void unprobe(void)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(functions); i++)
		if (probes[i].addr)
			unregister_kprobe(&probes[i]);
}

/* Register a kprobe on each function, skipping those that this kernel does not have. */
static int probe(void)
{
	unsigned int i;
	int err;

	for (i = 0; i < ARRAY_SIZE(functions); i++) {
		probes[i].symbol_name = functions[i].name;
		probes[i].pre_handler = probed;
		probes[i].post_handler = after;
		err = register_kprobe(&probes[i]);
		if (!err)
			continue;
		probes[i].addr = NULL;
		if (err != -ENOENT) {
			unprobe();
			return err;
		}
	}
	return 0;
}

static int __init failsites_init(void)
{
	int err = probe();

	if (err)
		return err;
	err = register_module_notifier(&notifier);
	if (err) {
		unprobe();
		return err;
	}
	dir = debugfs_create_dir("failsites", NULL);
	debugfs_create_file("fail", 0600, dir, NULL, &fail_fops);
	debugfs_create_file("failed", 0400, dir, NULL, &failed_fops);
	debugfs_create_file("functions", 0400, dir, NULL, &functions_fops);
	debugfs_create_u32("longest", 0600, dir, &longest);
	debugfs_create_atomic_t("fragmented", 0400, dir, &fragmented);
	return 0;
}

static void __exit failsites_exit(void)
{
	debugfs_remove(dir);
	unregister_module_notifier(&notifier);
	unprobe();
}

module_init(failsites_init);
module_exit(failsites_exit);
MODULE_DESCRIPTION("Fail allocations of pbft.ko on request");
MODULE_LICENSE("GPL");
/* Load these modules first, because their functions can be probed only once they are there. */
MODULE_SOFTDEP("pre: udp_tunnel ip6_udp_tunnel");
