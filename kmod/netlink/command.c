// SPDX-License-Identifier: GPL-2.0
/*
 * Runs commands that may block on a disk, or on another command that does.
 *
 * Generic netlink holds a system-wide lock while it calls a handler, so a handler that waited for a
 * frozen disk would block generic netlink for everyone. Such a command is therefore deferred until
 * its sender is about to return to userspace, with no lock held. The kernel defers the final fput()
 * of a file to that same point, and pins the file's module meanwhile. So each deferred command runs
 * as the release method of an anonymous file.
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

struct deferred_cmd {
	const struct pbft_command *command;
	/* The command's message. We hold a reference to its sender's socket. */
	struct sk_buff *skb;
	struct sock *kernel;		/* the kernel socket that received the command */
	struct genl_info info;		/* we hold a reference to its network namespace */
	struct netlink_ext_ack extack;
	struct nlattr *attrs[PBFT_A_MAX + 1];
};

struct pbft_instance *pbft_genl_instance(struct genl_info *info, int *err)
{
	struct nlattr *name = info->attrs[PBFT_A_NAME];
	struct pbft_instance *inst;

	if (!name) {
		*err = pbft_refuse(info->extack, NULL, -EINVAL,
				   "PBFT_A_NAME is missing: the name of the instance");
		return NULL;
	}
	inst = pbft_instance_find(genl_info_net(info), nla_data(name));
	if (!inst)
		*err = pbft_refuse(info->extack, name, -ENOENT,
				   "no instance has the name '%s'",
				   (const char *)nla_data(name));
	return inst;
}

/* Look up the instance that the command names, and run the command. Under pbft_net.mutex. */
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

/* Take pbft_net.mutex, however long that takes, and run the command. */
static int run_blocking(struct sk_buff *skb, struct genl_info *info,
			const struct pbft_command *command)
{
	struct pbft_net *pn = pbft_pernet(genl_info_net(info));
	int err;

	mutex_lock(&pn->mutex);
	err = command_run(skb, info, command);
	mutex_unlock(&pn->mutex);
	return err;
}

static void answer(struct deferred_cmd *l, int err)
{
	if (!err && !(l->info.nlhdr->nlmsg_flags & NLM_F_ACK))
		return;
	/*
	 * netlink_ack() sends its reply from skb->sk, so point that at the kernel's socket for this
	 * call only. The skb is not charged to that socket.
	 */
	l->skb->sk = l->kernel;
	netlink_ack(l->skb, (struct nlmsghdr *)l->info.nlhdr, err, &l->extack);
	l->skb->sk = NULL;
}

static void deferred_free(struct deferred_cmd *l)
{
	sock_put(NETLINK_CB(l->skb).sk);
	put_net(genl_info_net(&l->info));
	consume_skb(l->skb);
	kfree(l);
}

static int deferred_run(struct inode *inode, struct file *file)
{
	struct deferred_cmd *l = file->private_data;

	answer(l, run_blocking(l->skb, &l->info, l->command));
	deferred_free(l);
	return 0;
}

static const struct file_operations deferred_ops = {
	.owner = THIS_MODULE,
	.release = deferred_run,
};

static struct deferred_cmd *deferred_new(struct sk_buff *skb, struct genl_info *info,
					 const struct pbft_command *command)
{
	struct deferred_cmd *l = kzalloc(sizeof(*l), GFP_KERNEL_ACCOUNT);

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

/*
 * Arrange for the command to run and be answered later, after the generic netlink handler has
 * returned. Return false if it cannot be deferred.
 */
static bool run_deferred(struct sk_buff *skb, struct genl_info *info,
			 const struct pbft_command *command)
{
	struct file *file;
	struct deferred_cmd *l;

	/* do not defer if more commands follow in this datagram, because they would overtake it */
	if (skb->len > NLMSG_ALIGN(info->nlhdr->nlmsg_len))
		return false;
	l = deferred_new(skb, info, command);
	if (!l)
		return false;
	/* parse the attributes again, because generic netlink frees its table when we return */
	if (nlmsg_parse_deprecated(info->nlhdr, GENL_HDRLEN, l->attrs, PBFT_A_MAX, NULL, NULL))
		goto out;
	file = anon_inode_getfile("[pbft]", &deferred_ops, l, O_RDWR);
	if (IS_ERR(file))
		goto out;
	fput(file);
	return true;

out:
	deferred_free(l);
	return false;
}

int pbft_genl_command(struct sk_buff *skb, struct genl_info *info,
		    const struct pbft_command *command)
{
	struct pbft_net *pn = pbft_pernet(genl_info_net(info));
	int err;

	/* do not block on the mutex, because its holder may be waiting for a disk */
	if (!command->waits && mutex_trylock(&pn->mutex)) {
		err = command_run(skb, info, command);
		mutex_unlock(&pn->mutex);
		return err;
	}
	if (run_deferred(skb, info, command))
		return -EINTR;	/* makes netlink skip its ack: deferred_run() sends it */
	return run_blocking(skb, info, command);
}
