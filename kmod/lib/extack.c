// SPDX-License-Identifier: GPL-2.0
/*
 * Formats netlink error messages. Since 6.2 the kernel has a buffer for the text in each request.
 * On older kernels the text must outlive the handler, and there is no notice of when it has been
 * sent. So texts come from a pool, and each is reused only after a delay. If the pool runs out,
 * which takes hundreds of errors in a second, the format string is sent unexpanded.
 */
#include <linux/jiffies.h>
#include <linux/spinlock.h>
#include "compat.h"
#include "extack.h"
#include "instance.h"

#ifdef HAVE_EXTACK_BUFFER

__printf(2, 0)
static const char *format(struct netlink_ext_ack *extack, const char *fmt,
			  va_list args)
{
	vsnprintf(extack->_msg_buf, sizeof(extack->_msg_buf), fmt, args);
	return extack->_msg_buf;
}

#else

#define TEXTS		512
#define TEXT_LEN	80
#define TEXT_REUSE_DELAY	(5 * HZ)

static struct {
	spinlock_t lock;
	unsigned int next;
	unsigned long used[TEXTS];	/* when each text was last handed out, in jiffies */
	char text[TEXTS][TEXT_LEN];
} pool = { .lock = __SPIN_LOCK_UNLOCKED(pool.lock) };

__printf(2, 0)
static const char *format(struct netlink_ext_ack *extack, const char *fmt,
			  va_list args)
{
	const char *text = fmt;
	unsigned int i;

	spin_lock(&pool.lock);
	i = pool.next;
	if (!pool.used[i] || time_after(jiffies, pool.used[i] + TEXT_REUSE_DELAY)) {
		pool.next = (i + 1) % TEXTS;
		pool.used[i] = jiffies | 1;	/* never 0, which means unused */
		vsnprintf(pool.text[i], TEXT_LEN, fmt, args);
		text = pool.text[i];
	}
	spin_unlock(&pool.lock);
	return text;
}

#endif

int pbft_refuse_text(struct netlink_ext_ack *extack, const struct nlattr *attr,
		     int err, const char *text)
{
	if (extack) {
		extack->bad_attr = attr;
		extack->_msg = text;
	}
	return err;
}

int pbft_refuse(struct netlink_ext_ack *extack, const struct nlattr *attr,
		int err, const char *fmt, ...)
{
	const char *text = fmt;
	va_list args;

	if (extack && strchr(fmt, '%')) {
		va_start(args, fmt);
		text = format(extack, fmt, args);
		va_end(args);
	}
	return pbft_refuse_text(extack, attr, err, text);
}
