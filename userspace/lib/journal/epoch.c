// SPDX-License-Identifier: GPL-2.0
/* Reinitializes a journal file or device for the next epoch. See epoch.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

#include "epoch.h"

/* Open the journal read-only, without locking it. Return: a descriptor or -errno. */
static int open_to_read(const char *path, u64 *bytes, char *why, size_t why_len)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	int rc = fd < 0 ? -errno : pbft_journal_file_size(fd, bytes);

	if (!rc)
		return fd;
	snprintf(why, why_len, "%s: cannot open the journal: %s", path, strerror(-rc));
	if (fd >= 0)
		close(fd);
	return rc;
}

static int peek(const char *path, struct pbft_wire_id *id, u32 *self, char *why, size_t why_len)
{
	u64 bytes = 0;
	int rc, fd = open_to_read(path, &bytes, why, why_len);
	struct pbft_journal_io io = pbft_journal_file_io_ro(&fd);
	const char *what = "the file is empty";

	if (fd < 0)
		return fd;
	rc = bytes ? pbft_journal_peek(&io, id, self, &what) : -ENODATA;
	close(fd);
	if (rc)
		snprintf(why, why_len, "%s: %s", path, what);
	return rc;
}

int pbft_journal_file_epoch(const char *path, u32 *epoch, char *why, size_t why_len)
{
	struct pbft_wire_id id;
	u32 self;
	const int rc = peek(path, &id, &self, why, why_len);

	if (!rc)
		*epoch = id.epoch;
	return rc;
}

void pbft_journal_file_name_owner(const char *path, u64 cluster, char *why, size_t why_len)
{
	struct pbft_wire_id id;
	u32 self;

	if (peek(path, &id, &self, NULL, 0))
		return;
	/* Another cluster's journal may have the last copy of its writes. */
	if (id.cluster != cluster)
		snprintf(why, why_len, "%s is the journal of another cluster, 0x%llx: give this replica a path of its own",
			 path, (unsigned long long)id.cluster);
	else
		snprintf(why, why_len, "%s is the journal of another replica, number %u of epoch %u; if it is a copy, move it and the database away, and the replica fetches its state",
			 path, self, id.epoch);
}

static int track_has_votes(void *knows_votes, const struct pbft_record *rec)
{
	if (rec->code == PBFT_REC_REMEMBERS || rec->code == PBFT_REC_FORGOT)
		*(bool *)knows_votes = rec->code == PBFT_REC_REMEMBERS;
	return 0;
}

/* Pass all records to @fn. Return true if the journal is intact, and of @epoch unless that is 0. */
static bool replay(const char *path, u32 epoch, int (*fn)(void *, const struct pbft_record *),
		   void *arg)
{
	u64 bytes = 0;
	int fd = open_to_read(path, &bytes, NULL, 0);
	struct pbft_journal_io io = pbft_journal_file_io_ro(&fd);
	struct pbft_journal j = { .frame = NULL };
	struct pbft_wire_id id;
	const char *why;
	bool whole;
	u32 self;

	if (fd < 0)
		return false;
	whole = !pbft_journal_peek(&io, &id, &self, &why) && (!epoch || id.epoch == epoch) &&
		!pbft_journal_open(&j, &id, self, &io, bytes, 0, NULL, &why) &&
		!pbft_journal_replay(&j, fn, arg, &why);
	pbft_journal_close(&j);
	close(fd);
	return whole;
}

bool pbft_journal_file_has_votes(const char *path, u32 epoch)
{
	bool knows_votes = false;

	return replay(path, epoch, track_has_votes, &knows_votes) && knows_votes;
}

static int stop_at_batch(void *arg, const struct pbft_record *rec)
{
	return rec->code == PBFT_REC_PRE_PREPARED || rec->code == PBFT_REC_PREPARED ? -EEXIST : 0;
}

bool pbft_journal_file_has_no_batch(const char *path)
{
	return replay(path, 0, stop_at_batch, NULL);
}

int pbft_journal_file_fits(const char *path, const struct pbft_config *cfg, char *why,
			   size_t why_len)
{
	u64 bytes = 0, need = pbft_journal_need(cfg);
	int rc, fd = open_to_read(path, &bytes, why, why_len);

	if (fd < 0)
		return fd;
	rc = pbft_journal_file_check_holes(fd, path, false, why, why_len);
	close(fd);
	if (bytes >= need)
		return rc;
	snprintf(why, why_len, "%s: the journal has %llu MB, and epoch %u needs %llu MB: enlarge it with fallocate -l",
		 path, (unsigned long long)bytes >> 20, cfg->epoch,
		 (unsigned long long)DIV_ROUND_UP(need, 1 << 20));
	return -ENOSPC;
}

static int begin(int fd, const struct pbft_config *cfg, const struct pbft_epoch_start *start,
		 const char **what)
{
	struct pbft_journal_io io = pbft_journal_file_io(&fd);
	u8 nonce[PBFT_JOURNAL_NONCE];
	u64 bytes;

	*what = "there are no random bytes for the journal";
	if (getentropy(nonce, sizeof(nonce)))
		return -errno;
	*what = "cannot stat the journal";
	return pbft_journal_file_size(fd, &bytes) ?:
	       pbft_journal_begin(cfg, start, &io, bytes, pbft_journal_need(cfg), nonce, what);
}

int pbft_journal_file_begin(const char *path, const struct pbft_config *cfg,
			    const struct pbft_log_head *head, const struct pbft_digest *app,
			    bool has_state, char *why, size_t why_len)
{
	struct pbft_epoch_start start = { .has_state = has_state };
	int fd, rc = pbft_journal_file_fits(path, cfg, why, why_len);
	enum pbft_journal_prior was;
	const char *what;

	if (rc)
		return rc;
	fd = pbft_journal_file_open(path, pbft_journal_need(cfg), &was, why, why_len);
	if (fd < 0)
		return fd;
	if (head) {
		start.head = *head;
		start.app = *app;
	}
	rc = begin(fd, cfg, head ? &start : NULL, &what);
	close(fd);
	if (rc)
		snprintf(why, why_len, "%s: %s", path, what);
	return rc;
}
