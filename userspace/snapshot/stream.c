// SPDX-License-Identifier: GPL-2.0
#include <linux/unaligned.h>
#include <poll.h>
#include <unistd.h>

#include "lib/crypto/crypto.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "stream.h"

/* The input of the key has another length than that of the request's MAC. */
#define SALT_LEN	32

struct pbft_digest pbft_save_request_mac(const struct pbft_save_request *rq, const u8 secret[32])
{
	struct pbft_digest mac;

	pbft_hmac(mac.b, secret, rq, offsetof(struct pbft_save_request, mac));
	return mac;
}

static int set_key(struct pbft_snap_stream *s, const u8 secret[32], const u8 salt[SALT_LEN])
{
	u8 input[8 + SALT_LEN] = PBFT_SAVE_MAGIC, key[PBFT_KEY_LEN];
	bool ok;

	memcpy(input + 8, salt, SALT_LEN);
	pbft_hmac(key, secret, input, sizeof(input));
	ok = pbft_aead_set_key(&s->aead, key);
	explicit_bzero(key, sizeof(key));
	return ok ? 0 : -ENOMEM;
}

static ssize_t send_frame(const struct pbft_snap_file *f, void *data, size_t size)
{
	struct pbft_snap_stream *s = container_of((struct pbft_snap_file *)f, struct pbft_snap_stream, file);
	const u32 len = min_t(size_t, size, PBFT_FRAME_MAX);
	u8 nonce[PBFT_NONCE_LEN] = {}, frame[4 + PBFT_FRAME_MAX + PBFT_TAG_LEN];

	memcpy(nonce, &(__le64){ cpu_to_le64(s->frames++) }, sizeof(__le64));
	put_unaligned_le32(len, frame);
	memcpy(frame + 4, data, len);
	errno = !pbft_aead_encrypt(&s->aead, nonce, frame, 4, frame + 4, len, frame + 4 + len) ? ENOMEM :
		-pbft_write_all(f->fd, frame, 4 + len + PBFT_TAG_LEN);
	return errno ? -1 : (ssize_t)len;
}

int pbft_stream_begin_sending(struct pbft_snap_stream *s, const u8 secret[32])
{
	u8 salt[SALT_LEN];

	s->file.transfer = send_frame;
	return getentropy(salt, sizeof(salt)) ? -errno :
	       set_key(s, secret, salt) ?: pbft_write_all(s->file.fd, salt, sizeof(salt));
}

/* Return 0, -ENODATA at the end of the stream, or another -errno. */
static int receive(struct pbft_snap_stream *s, void *data, size_t len)
{
	for (ssize_t n; len; len -= n, data = (u8 *)data + n) {
		const u64 left = s->deadline - min(s->deadline, now_ns());

		if (!left || !poll(&(struct pollfd){ s->file.fd, POLLIN, 0 }, 1,
				   min_t(u64, left / NSEC_PER_MSEC + 1, INT_MAX)))
			return -ETIMEDOUT;
		n = read(s->file.fd, data, len);
		if (n <= 0)
			return n ? -errno : -ENODATA;
	}
	return 0;
}

int pbft_stream_begin_receiving(struct pbft_snap_stream *s, const u8 secret[32])
{
	u8 salt[SALT_LEN];

	return receive(s, salt, sizeof(salt)) ?: set_key(s, secret, salt);
}

ssize_t pbft_stream_receive(struct pbft_snap_stream *s, void *data)
{
	u8 nonce[PBFT_NONCE_LEN] = {}, head[4] = {}, tag[PBFT_TAG_LEN];
	int rc = receive(s, head, sizeof(head));
	const u32 len = get_unaligned_le32(head);

	memcpy(nonce, &(__le64){ cpu_to_le64(s->frames++) }, sizeof(__le64));
	rc = rc ?: !len || len > PBFT_FRAME_MAX ? -EBADMSG :
	     receive(s, data, len) ?: receive(s, tag, sizeof(tag)) ?:
	     pbft_aead_decrypt(&s->aead, nonce, head, sizeof(head), data, len, tag) ? 0 : -EBADMSG;
	return rc == -ENODATA ? 0 : rc ?: (ssize_t)len;
}
