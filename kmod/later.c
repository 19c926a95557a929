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
#include "netlink.h"

struct later {
	const struct pbft_command *command;
	struct sk_buff *skb;		/* the message; a reference to its sender's socket */
	struct sock *kernel;		/* the socket that it came to */
	struct genl_info info;		/* a reference to its namespace */
	struct netlink_ext_ack extack;
	struct nlattr *attrs[PBFT_A_MAX + 1];
};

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

	answer(l, pbft_command_run(l->skb, &l->info, l->command));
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

bool pbft_command_later(struct sk_buff *skb, struct genl_info *info,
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
