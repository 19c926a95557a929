// SPDX-License-Identifier: GPL-2.0
/* Carries netlink messages over the control socket of a userspace replica, which is a stream. */
#include <errno.h>
#include <unistd.h>

#include "control_socket.h"
#include "priv.h"

/* Store and return the error for a failed send() or recv(), which has returned @n. */
static int broken(struct pbft_nl *nl, ssize_t n)
{
	if (n < 0 && errno == EAGAIN)
		return pbft_nl_fail(nl, -ETIMEDOUT, NL_CONTROL_TIMEOUT_TEXT);
	return pbft_nl_fail(nl, -ENETDOWN, "the replica has exited, or has closed the connection");
}

int pbft_nl_control_connect(struct pbft_nl *nl, const char *path)
{
	int fd = pbft_control_socket(path, false);

	if (fd == -ENOENT || fd == -ECONNREFUSED)
		return pbft_nl_fail(nl, -ECONNREFUSED, "%s: no userspace replica runs there", path);
	if (fd < 0)
		return pbft_nl_fail(nl, fd, "%s: %s", path, strerror(-fd));
	nl->fd = fd;
	nl->family = PBFT_CONTROL_FAMILY;
	nl->control = true;
	return 0;
}

int pbft_nl_control_send(struct pbft_nl *nl, const struct nlmsghdr *nlh)
{
	ssize_t n;

	for (size_t done = 0; done < nlh->nlmsg_len; done += n) {
		n = TEMP_FAILURE_RETRY(send(nl->fd, (const u8 *)nlh + done, nlh->nlmsg_len - done,
					    MSG_NOSIGNAL));
		if (n < 0)
			return broken(nl, n);
	}
	return 0;
}

int pbft_nl_control_receive(struct pbft_nl *nl)
{
	const struct nlmsghdr *nlh = (const void *)nl->buf;
	size_t done = 0, len = sizeof(*nlh);
	ssize_t n;

	while (done < len) {
		n = TEMP_FAILURE_RETRY(
			recv(nl->fd, nl->buf + done, len - done, done ? 0 : MSG_DONTWAIT));
		if (n < 0 && !done && errno == EAGAIN)
			return -EAGAIN;
		if (n <= 0)
			return broken(nl, n);
		done += n;
		if (done == sizeof(*nlh))
			len = nlh->nlmsg_len;
		if (len < sizeof(*nlh) || len > nl->cap)
			return pbft_nl_fail(nl, -EBADMSG, "this is not the control socket of a replica");
	}
	return len;
}
