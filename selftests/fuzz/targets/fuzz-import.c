// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the import of etcd's database. The input is the file from its third page on, in pages of 512
 * bytes. A file must be refused before its first record, or yield the same snapshot twice.
 */
#include <errno.h>
#include <openssl/sha.h>
#include <sys/mman.h>
#include <unistd.h>

#include "../lib/fuzz.h"
#include "import/etcd.h"

#define PAGE	512

static u64 records;

static int record(struct pbft_snap_consumer *c, const struct pbft_snap_entry *r)
{
	fuzz_check(r->e.vlen <= PBFT_KV_VALUE_MAX, "a record of %u bytes", r->e.vlen);
	records++;
	return 0;
}

static int make_file(const u8 *data, size_t size)
{
	const u64 pages = 2 + (size + PAGE - 1) / PAGE;
	const int fd = memfd_create("db", MFD_CLOEXEC);
	u64 meta[10] = { 0, 4, 0x2ed0cdaed, PAGE, 2, 0, 0, pages, 0, 0xcbf29ce484222325 };

	for (u32 i = 16; i < 72; i++)
		meta[9] = (meta[9] ^ ((u8 *)meta)[i]) * 0x100000001b3;
	fuzz_check(pwrite(fd, meta, sizeof(meta), 0) > 0 && pwrite(fd, meta, sizeof(meta), PAGE) > 0 &&
		   pwrite(fd, data, size, 2 * PAGE) >= 0 && !ftruncate(fd, pages * PAGE), "write: %m");
	return fd;
}

static void append_checksum(int fd)
{
	const off_t size = lseek(fd, 0, SEEK_END);
	void *file = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
	u8 sum[SHA256_DIGEST_LENGTH];

	fuzz_check(file != MAP_FAILED && write(fd, SHA256(file, size, sum), sizeof(sum)) > 0, "append: %m");
	munmap(file, size);
}

static void import(int fd)
{
	const struct pbft_snap_file f = { fd, "db", .import = pbft_etcd_import };
	struct pbft_snap_info first, second;
	char err[PBFT_ERR_MAX] = "";
	int rc;

	records = 0;
	rc = pbft_snap_read(&f, &(struct pbft_snap_consumer){ .record = record }, &first, err);
	if (rc)
		fuzz_check(rc == -EBADMSG && !records && !strncmp(err, "db: ", 4), "error %d: %s", rc, err);
	else
		fuzz_check(records >= 3 + 2 * first.etcd.keys && !pbft_snap_verify(&f, &second, err) &&
			   pbft_digest_eq(&first.id, &second.id), "the snapshots differ: %s", err);
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	const int fd = make_file(data, size);

	import(fd);
	append_checksum(fd);
	import(fd);
	close(fd);
	return 0;
}
