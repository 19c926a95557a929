// SPDX-License-Identifier: GPL-2.0
/*
 * Fuzzes the verifiers of proofs. The first byte selects a receipt, a snapshot, or an archive, whose
 * five files the rest has, with the byte 0xff between them. A signature is valid here unless it begins
 * with a zero, and each proof is tried against the fingerprint that it claims.
 */
#include <sanitizer/asan_interface.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../lib/fuzz.h"
#include "lib/ledger/archive.h"
#include "lib/ledger/receipt.h"
#include "snapshot/snapshot.h"

static const char *const files[] = {
	"rosters", "000001/frontier", "000001/checkpoint", "000001/entries", "000001/values",
};

static char why[PBFT_ERR_MAX];

typeof(pbft_verify_bytes) __wrap_pbft_verify_bytes;

int __wrap_pbft_verify_bytes(const u8 signature[PBFT_SIGNATURE_LEN], const u8 sign_key[32],
			     const void *what, size_t size)
{
	return !!signature[0];
}

static void check_signers(const struct pbft_signers *s)
{
	fuzz_check(s->set && !(s->set & ~pbft_roster_all(&s->roster)) &&
		   pbft_note_has_quorum(&s->roster, s->set), "the signers are no quorum");
}

static void try_receipt(struct span text)
{
	static struct pbft_proved p;
	struct pbft_trust trust = {};

	fuzz_check(pbft_receipt_read(&p, text, &trust, why), "a receipt passes without any trust");
	trust.fingerprint = p.chain.fingerprint;
	pbft_proved_free(&p);
	if (!pbft_receipt_read(&p, text, &trust, why)) {
		check_signers(&p.signers);
		fuzz_check(!__asan_region_is_poisoned((void *)p.value.data, p.value.len) &&
			   !__asan_region_is_poisoned((void *)p.entry.key.data, p.entry.key.len),
			   "the key or the value lies outside its buffer");
	}
	pbft_proved_free(&p);
}

static void try_snapshot(struct span bytes)
{
	const struct pbft_snap_file f = { .fd = memfd_create("snapshot", MFD_CLOEXEC), .name = "it" };
	static struct pbft_signers signers;
	struct pbft_snap_info info = {};

	fuzz_check(pwrite(f.fd, bytes.s, bytes.len, 0) == (ssize_t)bytes.len, "write: %m");
	if (!pbft_snap_verify(&f, &info, why) &&
	    !pbft_snap_confirm(&info, &(struct pbft_trust){ pbft_snap_fingerprint(&info), NULL }, &signers, why))
		check_signers(&signers);
	pbft_snap_info_free(&info);
	close(f.fd);
}

static void verify_archive(const char *dir)
{
	static struct pbft_part p;
	struct pbft_trust trust = {};
	struct pbft_archive a;

	if (!pbft_archive_open(&a, dir, LOCK_SH, why)) {
		pbft_chain_read(&a.chain, span_of_string(a.rosters), &trust, why);
		trust.fingerprint = a.chain.fingerprint;
		pbft_chain_free(&a.chain);
		if (!pbft_chain_read(&a.chain, span_of_string(a.rosters), &trust, why) &&
		    !pbft_part_read(&p, &a, 1, why))
			check_signers(&p.signers);
	}
	pbft_archive_close(&a);
}

static void try_archive(struct span rest)
{
	char dir[] = "/dev/shm/fuzz-proof.XXXXXX";
	struct span text;

	fuzz_check(mkdtemp(dir) && !mkdir(pbft_path_in(dir, "000001").s, 0700), "mkdir: %m");
	for (u32 i = 0; i < ARRAY_SIZE(files); i++) {
		if (!span_cut(&rest, '\xff', &text))
			span_take(&rest, rest.len, &text);
		pbft_file_write(pbft_path_in(dir, files[i]).s, text.s, text.len, 0600, 0);
	}
	verify_archive(dir);
	for (u32 i = 0; i < ARRAY_SIZE(files); i++)
		unlink(pbft_path_in(dir, files[i]).s);
	rmdir(pbft_path_in(dir, "000001").s);
	rmdir(dir);
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	static typeof(try_receipt) *const verifiers[] = { try_receipt, try_snapshot, try_archive };

	if (size)
		verifiers[data[0] % ARRAY_SIZE(verifiers)]((struct span){ (const char *)data + 1, size - 1 });
	return 0;
}
