// SPDX-License-Identifier: GPL-2.0
/*
 * Commands that wait: for a disk, or for another command that waits for one.
 *
 * Generic netlink holds a lock of the whole machine while it calls a handler. A handler that
 * waited for a frozen disk would hold up everybody's generic netlink. So such a command runs
 * when its sender is about to leave the kernel, with no lock held. The kernel does the same
 * with a file that is given up for the last time, and keeps the file's module meanwhile. So
 * each of these commands is the end of a file.
 *
 * The sender sees no difference: its system call returns when the command has been answered.
 */
#include <linux/anon_inodes.h>
#include <linux/err.h>
#include <linux/file.h>
#include <linux/fs.h>
#include <linux/module.h>
#include <linux/netlink.h>
#include <linux/slab.h>
#include <net/sock.h>
#include "family.h"

struct later {
	const struct pbft_command *command;
	struct sk_buff *skb;		/* the message; a reference to its sender's socket */
	struct sock *kernel;		/* the socket that it came to */
	struct genl_info info;		/* a reference to its namespace */
	struct netlink_ext_ack extack;
	struct nlattr *attrs[PBFT_A_MAX + 1];
};

struct pbft_instance *pbft_genl_instance(struct genl_info *info, int *err)
{
	struct nlattr *name = info->attrs[PBFT_A_NAME];
	struct pbft_instance *inst;

	if (!name) {
		*err = pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_NAME is missing: which instance");
		return NULL;
	}
	inst = pbft_instance_find(genl_info_net(info), nla_data(name));
	if (!inst)
		*err = pbft_refuse(info->extack, name, -ENOENT,
				   "no instance has the name '%s'",
				   (const char *)nla_data(name));
	return inst;
}

/* Under pbft_net.mutex. */
static int command_run(struct sk_buff *skb, struct genl_info *info,
		       const struct pbft_command *command)
{
	struct pbft_instance *inst = NULL;
	int err;

	if (!command->creates) {
		inst = pbft_genl_instance(info, &err);
		if (!inst)
			return err;
	}
	return command->run(skb, info, inst);
}

/* Run the command, and wait as long as that takes. */
static int run_waiting(struct sk_buff *skb, struct genl_info *info,
		       const struct pbft_command *command)
{
	struct pbft_net *pn = pbft_pernet(genl_info_net(info));
	int err;

	mutex_lock(&pn->mutex);
	err = command_run(skb, info, command);
	mutex_unlock(&pn->mutex);
	return err;
}

static void answer(struct later *l, int err)
{
	if (!err && !(l->info.nlhdr->nlmsg_flags & NLM_F_ACK))
		return;
	/* netlink_ack() sends from there; the message is not charged to it */
	l->skb->sk = l->kernel;
	netlink_ack(l->skb, (struct nlmsghdr *)l->info.nlhdr, err, &l->extack);
	l->skb->sk = NULL;
}

static void later_free(struct later *l)
{
	sock_put(NETLINK_CB(l->skb).sk);
	put_net(genl_info_net(&l->info));
	consume_skb(l->skb);
	kfree(l);
}

static int later_run(struct inode *inode, struct file *file)
{
	struct later *l = file->private_data;

	answer(l, run_waiting(l->skb, &l->info, l->command));
	later_free(l);
	return 0;
}

static const struct file_operations later_ops = {
	.owner = THIS_MODULE,
	.release = later_run,
};

static struct later *later_make(struct sk_buff *skb, struct genl_info *info,
				const struct pbft_command *command)
{
	struct later *l = kzalloc(sizeof(*l), GFP_KERNEL);

	if (!l)
		return NULL;
	l->skb = netlink_skb_clone(skb, GFP_KERNEL);
	if (!l->skb) {
		kfree(l);
		return NULL;
	}
	l->command = command;
	l->kernel = skb->sk;
	l->info = *info;
	l->info.attrs = l->attrs;
	l->info.extack = &l->extack;
	sock_hold(NETLINK_CB(skb).sk);
	get_net(genl_info_net(info));
	return l;
}

/* Run and answer the command outside of generic netlink. Return false if that is impossible. */
static bool run_later(struct sk_buff *skb, struct genl_info *info,
		      const struct pbft_command *command)
{
	struct file *file;
	struct later *l;

	/* those behind it in the same datagram must not overtake it */
	if (skb->len > NLMSG_ALIGN(info->nlhdr->nlmsg_len))
		return false;
	l = later_make(skb, info, command);
	if (!l)
		return false;
	/* generic netlink has checked them, and frees its table */
	if (nlmsg_parse_deprecated(info->nlhdr, GENL_HDRLEN, l->attrs, PBFT_A_MAX, NULL, NULL))
		goto out;
	file = anon_inode_getfile("[pbft]", &later_ops, l, O_RDWR);
	if (IS_ERR(file))
		goto out;
	fput(file);
	return true;

out:
	later_free(l);
	return false;
}

int pbft_genl_command(struct sk_buff *skb, struct genl_info *info,
		    const struct pbft_command *command)
{
	struct pbft_net *pn = pbft_pernet(genl_info_net(info));
	int err;

	/* whoever has the mutex may wait for a disk */
	if (!command->waits && mutex_trylock(&pn->mutex)) {
		err = command_run(skb, info, command);
		mutex_unlock(&pn->mutex);
		return err;
	}
	if (run_later(skb, info, command))
		return -EINTR;	/* to netlink: the answer comes from elsewhere */
	return run_waiting(skb, info, command);
}
