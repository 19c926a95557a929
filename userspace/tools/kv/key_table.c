// SPDX-License-Identifier: GPL-2.0
/*
 * A hash table with linear probing, in a file. The file is not mapped, so the table needs neither
 * memory nor address space.
 */
#include <openssl/sha.h>
#include <unistd.h>

#include "key_table.h"
#include "tool.h"

static bool transferred(ssize_t n, int short_error)
{
	if (n == sizeof(struct key_entry))
		return true;
	if (n >= 0)
		errno = short_error;
	report_temporary_file();
	return false;
}

bool key_table_open(struct key_table *t, u64 most_keys)
{
	*t = (struct key_table){ .fd = temporary_file(), .slots = most_keys + most_keys / 2 + 1 };
	return t->fd >= 0 &&
	       (!ftruncate(t->fd, t->slots * sizeof(struct key_entry)) || transferred(-1, 0));
}

bool key_table_get(const struct key_table *t, const u8 *key, u32 klen, struct key_entry *e)
{
	static const u8 free_slot[sizeof(e->digest)];
	u8 digest[SHA256_DIGEST_LENGTH];
	u64 slot;

	if (!SHA256(key, klen, digest)) {
		report_error("libcrypto cannot compute SHA-256");
		return false;
	}
	memcpy(&slot, digest + sizeof(e->digest), sizeof(slot));
	for (slot %= t->slots;; slot = (slot + 1) % t->slots) {
		if (!transferred(pread(t->fd, e, sizeof(*e), slot * sizeof(*e)), EIO))
			return false;
		if (!memcmp(e->digest, digest, sizeof(e->digest)) ||
		    !memcmp(e->digest, free_slot, sizeof(e->digest)))
			break;
	}
	memcpy(e->digest, digest, sizeof(e->digest));
	e->slot = slot;
	return true;
}

bool key_table_put(const struct key_table *t, const struct key_entry *e)
{
	return transferred(pwrite(t->fd, e, sizeof(*e), e->slot * sizeof(*e)), ENOSPC);
}

void key_table_close(struct key_table *t)
{
	if (t->fd >= 0)
		close(t->fd);
	t->fd = -1;
}
