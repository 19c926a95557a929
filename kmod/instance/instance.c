// SPDX-License-Identifier: GPL-2.0
/*
 * The lifecycle of instances. Bringing an instance up creates its resources, and the socket last.
 *
 * Bringing it down or deleting it works in reverse, and stops all users of a resource before
 * freeing it. First detach the core under the lock, so that nothing calls it any more. Then close
 * the socket, so that no packet arrives. Then wait for the timer and the work items, ending with
 * the journal's work item, and close the journal. Finally free the memory.
 */
#include <linux/ktime.h>
#include <linux/memcontrol.h>
#include <linux/moduleparam.h>
#include <linux/random.h>
#include <linux/slab.h>
#include <linux/sysfs.h>
#include "daemon/deliver.h"
#include "event/events.h"
#include "input/burst.h"
#include "peer/traffic.h"
#include "rx/receive.h"
#include "shared/replay.h"
#include "journal/journal.h"
#include "rx/health.h"
#include "tx/backlog.h"

#define NO_MEMORY "no memory for the instance"

/*
 * Unloading the module destroys the instances of all network namespaces, but netlink shows only
 * those of the caller's. So their number is published as a read-only module parameter.
 */
static atomic_t instance_count;

static int instance_count_get(char *buf, const struct kernel_param *kp)
{
	return sysfs_emit(buf, "%d\n", atomic_read(&instance_count));
}

static int instance_count_set(const char *value, const struct kernel_param *kp)
{
	return -EPERM;
}

static const struct kernel_param_ops instance_count_ops = {
	.get = instance_count_get,
	.set = instance_count_set,
};

module_param_cb(instances, &instance_count_ops, NULL, 0444);
MODULE_PARM_DESC(instances, "the number of instances in all network namespaces (read-only)");

struct pbft_instance *pbft_instance_find(struct net *net, const char *name)
{
	struct pbft_net *pn = pbft_pernet(net);
	struct pbft_instance *inst;
	unsigned long id;

	xa_for_each(&pn->instances, id, inst) {
		if (!strcmp(inst->name, name))
			return inst;
	}
	return NULL;
}

static void instance_init(struct pbft_instance *inst, struct net *net,
			  const char *name, const struct pbft_conf *conf)
{
	inst->net = net;
	strscpy(inst->name, name, sizeof(inst->name));
	inst->conf = *conf;
	inst->wire.cluster = conf->core.cluster;
	inst->wire.epoch = conf->core.epoch;
	inst->wire.n = conf->core.n;
	inst->key_id = conf->key_id;
	spin_lock_init(&inst->lock);
	spin_lock_init(&inst->frag_lock);
	pbft_timer_init(inst);
	pbft_burst_init(inst);
	pbft_backlog_init(inst);
	pbft_queue_init(inst);
	pbft_rekey_init(inst);
	pbft_traffic_init(inst);
	pbft_daemon_setup(inst);
	pbft_log_init(&inst->log);
}

struct pbft_instance *pbft_instance_new(struct net *net, const char *name,
					const struct pbft_conf *conf,
					struct pbft_nodes *nodes)
{
	struct pbft_net *pn = pbft_pernet(net);
	struct pbft_instance *inst;
	int err = -ENOMEM;

	inst = kzalloc(sizeof(*inst), GFP_KERNEL_ACCOUNT);
	if (!inst)
		return ERR_PTR(-ENOMEM);
	instance_init(inst, net, name, conf);
	inst->stats = alloc_percpu_gfp(struct pbft_stats, GFP_KERNEL_ACCOUNT);
	if (!inst->stats)
		goto out_free;
	err = pbft_events_init(inst);
	if (err)
		goto out_stats;
	RCU_INIT_POINTER(inst->nodes, nodes);
	/* Allocate ids cyclically, because a daemon may still hold an old one. */
	err = xa_alloc_cyclic(&pn->instances, &inst->id, inst,
			      XA_LIMIT(1, INT_MAX), &pn->next_id, GFP_KERNEL_ACCOUNT);
	if (err < 0)
		goto out_events;
	pn->generation++;
	atomic_inc(&instance_count);
	return inst;

out_events:
	pbft_events_exit(inst);
out_stats:
	free_percpu(inst->stats);
out_free:
	kfree_sensitive(inst);
	return ERR_PTR(err);
}

/* ---- changing the set of nodes -------------------------------------------- */

struct pbft_nodes *pbft_instance_swap_nodes(struct pbft_instance *inst,
					    struct pbft_nodes *nodes)
{
	struct pbft_nodes *old = pbft_instance_nodes(inst);

	rcu_assign_pointer(inst->nodes, nodes);
	pbft_health_nodes_changed(inst);
	pbft_pernet(inst->net)->generation++;
	synchronize_net();
	return old;
}

static int client_add(struct pbft_instance *inst, u32 id)
{
	struct pbft_core *core;
	u64 now;
	int err;

	core = pbft_lock_core(inst, &now);
	err = core ? pbft_client_add(core, id) : 0;
	pbft_unlock_and_act(inst);
	return err;
}

static void client_del(struct pbft_instance *inst, u32 id)
{
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	if (core)
		pbft_client_del(core, id);
	pbft_unlock_and_act(inst);
}

int pbft_instance_change_clients(struct pbft_instance *inst,
				 struct pbft_nodes *nodes)
{
	struct pbft_nodes *old = pbft_instance_nodes(inst);
	struct pbft_peer *peer;
	unsigned long id, undo;
	int err;

	xa_for_each(&nodes->clients, id, peer) {
		if (xa_load(&old->clients, id))
			continue;
		err = client_add(inst, id);
		if (err)
			goto out_undo;
	}
	xa_for_each(&old->clients, id, peer) {
		if (!xa_load(&nodes->clients, id))
			client_del(inst, id);
	}
	return 0;

out_undo:
	xa_for_each(&nodes->clients, undo, peer) {
		if (undo >= id)
			break;
		if (!xa_load(&old->clients, undo))
			client_del(inst, undo);
	}
	return err;
}

/* ---- bringing an instance up and down ------------------------------------- */

static void scratch_free(struct pbft_instance *inst)
{
	int cpu;

	if (!inst->scratch)
		return;
	for_each_possible_cpu(cpu)
		kvfree(*per_cpu_ptr(inst->scratch, cpu));
	free_percpu(inst->scratch);
	inst->scratch = NULL;
	kvfree(inst->replay);
	inst->replay = NULL;
}

static int scratch_init(struct pbft_instance *inst)
{
	void *buf;
	int cpu;

	/* Peers have the same Mtu setting, so their datagrams are at most as long as ours. */
	inst->scratch_size = max_t(u32, inst->conf.mtu, PBFT_MTU_DEFAULT);
	inst->scratch = alloc_percpu_gfp(void *, GFP_KERNEL_ACCOUNT);
	if (!inst->scratch)
		return -ENOMEM;
	for_each_possible_cpu(cpu) {
		buf = kvmalloc_node(inst->scratch_size, GFP_KERNEL_ACCOUNT,
				    cpu_to_node(cpu));
		if (!buf) {
			scratch_free(inst);
			return -ENOMEM;
		}
		*per_cpu_ptr(inst->scratch, cpu) = buf;
	}
	if (!inst->conf.self.encrypt)
		return 0;
	inst->replay = kvzalloc(sizeof(*inst->replay), GFP_KERNEL_ACCOUNT);
	if (!inst->replay)
		scratch_free(inst);
	return inst->replay ? 0 : -ENOMEM;
}

/* Create a core and register its clients. The caller publishes it in inst->core. */
static struct pbft_core *core_create(struct pbft_instance *inst, bool genesis,
				     bool restore)
{
	struct pbft_nodes *nodes = pbft_instance_nodes(inst);
	struct pbft_config *cfg = &inst->conf.core;
	u64 now = ktime_get_ns();
	struct pbft_core *core;
	struct pbft_peer *peer;
	unsigned long id;

	cfg->genesis = genesis;
	cfg->restore = restore;
	cfg->journal = inst->disk;
	cfg->early = inst->disk && inst->disk->mode == PBFT_JOURNAL_SYNC;
	cfg->random = get_random_u64();
	core = pbft_core_create(cfg, now);
	if (!core)
		return NULL;
	pbft_set_wall_offset(core, ktime_get_real_ns() - now);
	xa_for_each(&nodes->clients, id, peer) {
		if (pbft_client_add(core, id)) {
			pbft_core_destroy(core);
			return NULL;
		}
		cond_resched();
	}
	return core;
}

/* The journal's work item locks and unlocks the core through these two callbacks. */
static struct pbft_core *journal_enter(void *arg)
{
	struct pbft_instance *inst = arg;
	struct pbft_core *core;
	u64 now;

	core = pbft_lock_core(inst, &now);
	return inst->stopped ? NULL : core;
}

static void journal_leave(void *arg)
{
	pbft_unlock_and_act(arg);
}

static u32 journal_take(struct pbft_durable *d)
{
	struct pbft_instance *inst = d->host.arg;
	u32 count;

	spin_lock_bh(&inst->lock);
	count = pbft_durable_take(d);
	spin_unlock_bh(&inst->lock);
	return count;
}

/*
 * Create a core from the journal. If the journal is empty, up->genesis says whether the replica is
 * new or has lost its votes. If the journal has lost records, the replica always starts as one that
 * has lost its votes.
 */
static int core_restore(struct pbft_instance *inst, const struct pbft_up *up,
			struct pbft_core **core, const char **why)
{
	const struct pbft_durable_host host = {
		.enter = journal_enter, .leave = journal_leave, .take = journal_take, .arg = inst,
	};
	struct pbft_disk *disk;
	int err;

	err = pbft_disk_open(inst, up->journal, up->mode, &host, why);
	if (err)
		return err;
	disk = inst->disk;
	*why = NO_MEMORY;
	*core = core_create(inst, false, true);
	if (!*core)
		return -ENOMEM;
	err = pbft_disk_replay(disk, *core, why);
	if (err < 0)
		return err;
	if (!err) {
		pbft_core_destroy(*core);
		*why = NO_MEMORY;
		*core = core_create(inst, up->genesis && !disk->durable.damage, false);
		if (!*core)
			return -ENOMEM;
	}
	return pbft_disk_start(disk, *core, why);
}

static int core_get(struct pbft_instance *inst, const struct pbft_up *up,
		    struct pbft_core **core, const char **why)
{
	if (up->journal)
		return core_restore(inst, up, core, why);
	*why = NO_MEMORY;
	*core = core_create(inst, up->genesis, false);
	return *core ? 0 : -ENOMEM;
}

static int resources_make(struct pbft_instance *inst)
{
	int err;

	err = scratch_init(inst);
	if (err)
		return err;
	err = pbft_daemon_init(inst);
	if (err)
		goto out_scratch;
	err = pbft_null_init(inst);
	if (err)
		goto out_daemon;
	err = pbft_health_init(inst);
	if (err)
		goto out_null;
	pbft_frag_pool_init(&inst->frags, ktime_get_ns());
	inst->memcg = get_mem_cgroup_from_mm(current->mm);
	return 0;

out_null:
	pbft_null_exit(inst);
out_daemon:
	pbft_daemon_exit(inst);
out_scratch:
	scratch_free(inst);
	return err;
}

static void resources_free(struct pbft_instance *inst)
{
	mem_cgroup_put(inst->memcg);
	pbft_frag_pool_clear(&inst->frags);
	pbft_health_exit(inst);
	pbft_null_exit(inst);
	pbft_daemon_exit(inst);
	scratch_free(inst);
}

/* Publish the core, so that packets and the timer can reach it, and run its first tick. */
static int core_start(struct pbft_instance *inst, struct pbft_core *fresh)
{
	static const struct pbft_log_head nothing;
	struct pbft_core *core;
	int err = 0;
	u64 now;

	spin_lock_bh(&inst->lock);
	inst->core = fresh;
	pbft_vote_marks_get(fresh, &inst->vote_marks);
	inst->stopped = false;
	inst->log.events.accused = 0;
	inst->armed = 0;
	spin_unlock_bh(&inst->lock);

	core = pbft_lock_core(inst, &now);
	if (inst->conf.service == PBFT_SERVICE_NULL)
		err = pbft_bind(core, now, &nothing);
	if (!err)
		pbft_tick(core, now);
	pbft_unlock_and_act(inst);
	return err;
}

/* Detach the core, so that nothing calls it any more. Return it for the rest of the teardown. */
static struct pbft_core *core_detach(struct pbft_instance *inst)
{
	struct pbft_core *core;

	spin_lock_bh(&inst->lock);
	core = inst->core;
	inst->core = NULL;
	spin_unlock_bh(&inst->lock);
	return core;
}

static const char *instance_stop(struct pbft_instance *inst, bool clean)
{
	struct pbft_core *core = core_detach(inst);
	const char *why;

	pbft_daemon_down(inst, core);
	pbft_socket_close(inst);
	pbft_timer_stop(inst);
	pbft_burst_stop(inst);
	pbft_queue_stop(inst);
	pbft_backlog_stop(inst);
	pbft_traffic_stop(inst);
	pbft_rekey_stop(inst);
	why = pbft_disk_close(inst, core, clean);
	resources_free(inst);
	pbft_core_destroy(core);
	return why;
}

int pbft_instance_up(struct pbft_instance *inst, const struct pbft_up *up,
		     const char **why)
{
	struct pbft_core *core = NULL;
	int err;

	*why = NO_MEMORY;
	err = resources_make(inst);
	if (err)
		return err;
	err = core_get(inst, up, &core, why);
	if (err)
		goto out_core;
	err = core_start(inst, core);
	if (err) {
		*why = "the core refuses the null service";
		goto out_stop;
	}
	/*
	 * Make the first journal records durable before we open the socket. After a crash the
	 * journal must show that this replica has run, or it could restart as a new replica that
	 * has never voted.
	 */
	pbft_disk_flush(inst);
	pbft_nodes_reset_routes(pbft_instance_nodes(inst));
	inst->ifindex = up->ifindex;
	err = pbft_socket_open(inst, why);
	if (err)
		goto out_stop;
	inst->up = true;
	inst->warned_unknown = 0;
	inst->mismatch_logged = 0;
	pbft_event_now(inst, PBFT_NL_EV_UP);
	return 0;

out_stop:
	instance_stop(inst, true);
	return err;
out_core:
	pbft_disk_close(inst, NULL, false);
	if (core)
		pbft_core_destroy(core);
	resources_free(inst);
	return err;
}

static const char *instance_down(struct pbft_instance *inst, bool clean)
{
	const char *why;

	if (!inst->up)
		return NULL;
	inst->up = false;
	why = instance_stop(inst, clean);
	pbft_event_now(inst, PBFT_NL_EV_DOWN);
	return why;
}

const char *pbft_instance_down(struct pbft_instance *inst)
{
	return instance_down(inst, true);
}

void pbft_instance_hide(struct pbft_instance *inst)
{
	struct pbft_net *pn = pbft_pernet(inst->net);

	pbft_socket_hide(inst);
	xa_erase(&pn->instances, inst->id);
	pn->generation++;
}

void pbft_instance_free(struct pbft_instance *inst)
{
	instance_down(inst, false);
	pbft_event_now(inst, PBFT_NL_EV_DELETED);
	pbft_events_exit(inst);
	pbft_nodes_free(rcu_dereference_protected(inst->nodes, true));
	free_percpu(inst->stats);
	kfree_sensitive(inst);
	atomic_dec(&instance_count);
}
