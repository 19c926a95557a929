// SPDX-License-Identifier: GPL-2.0
/*
 * The doorbell, /proc/net/pbft. An ioctl on it has the effect of PBFT_CMD_ANSWERS, without the cost
 * of a netlink message while a client waits for the answer. A second ioctl also waits for the next
 * message, which saves the daemon a system call and the wake-up through eventfd and epoll.
 *
 * It only makes an instance read its answer ring, as any datagram does. So it need not know which
 * daemon calls, and reports no error in the answers. It is a file of procfs, because such a file
 * needs no device node, and an open one keeps neither the module nor the namespace alive.
 */
#include <linux/proc_fs.h>
#include "daemon/ring.h"
#include "doorbell.h"
#include "instance.h"

static int doorbell_open(struct inode *inode, struct file *file)
{
	const struct net *net = pde_data(inode);

	return ns_capable(net->user_ns, CAP_NET_ADMIN) ? 0 : -EPERM;
}

/* Look the instance up each time, so that a sleeping daemon holds no reference to it. */
static bool with_ring(struct pbft_net *pn, unsigned long id, bool (*fn)(struct pbft_ring *ring))
{
	struct pbft_instance *inst;
	bool result = false;

	rcu_read_lock();
	inst = xa_load(&pn->instances, id);
	if (inst) {
		spin_lock_bh(&inst->lock);
		result = inst->daemon.ring && fn(inst->daemon.ring);
		spin_unlock_bh(&inst->lock);
	}
	rcu_read_unlock();
	return result;
}

/* Return true if the caller's ring has a message. */
static bool await_message(struct pbft_net *pn, unsigned long id)
{
	if (with_ring(pn, id, pbft_ring_prepare_wait))
		schedule_timeout(PBFT_WAIT_MS * HZ / MSEC_PER_SEC);
	return with_ring(pn, id, pbft_ring_finish_wait);
}

static long doorbell_ioctl(struct file *file, unsigned int cmd, unsigned long id)
{
	struct pbft_net *pn = pbft_pernet(pde_data(file_inode(file)));
	struct pbft_instance *inst;
	u64 now;

	if (cmd != PBFT_IOC_ANSWERS && cmd != PBFT_IOC_WAIT)
		return -ENOTTY;
	rcu_read_lock();
	inst = xa_load(&pn->instances, id);
	if (inst) {
		pbft_lock_core(inst, &now);
		pbft_unlock_and_act(inst);
	}
	rcu_read_unlock();
	if (!inst)
		return -ENOENT;
	return cmd == PBFT_IOC_WAIT && await_message(pn, id);
}

static const struct proc_ops doorbell_ops = {
	.proc_open = doorbell_open,
	.proc_lseek = noop_llseek,
	.proc_ioctl = doorbell_ioctl,
#ifdef CONFIG_COMPAT
	.proc_compat_ioctl = doorbell_ioctl,
#endif
};

int pbft_doorbell_add(struct net *net)
{
	if (!IS_ENABLED(CONFIG_PROC_FS))
		return 0;
	return proc_create_data(PBFT_GENL_NAME, 0444, net->proc_net, &doorbell_ops, net) ?
	       0 : -ENOMEM;
}

void pbft_doorbell_remove(struct net *net)
{
	remove_proc_entry(PBFT_GENL_NAME, net->proc_net);
}
