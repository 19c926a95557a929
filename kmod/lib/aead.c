// SPDX-License-Identifier: GPL-2.0
/*
 * AES-256-GCM by the kernel's crypto API. The data path cannot wait, so it uses only synchronous
 * transforms.
 *
 * Where the public synchronous transform has a driver of its own, that is all. But before Linux
 * 6.15, x86 offers its AES-NI driver only behind an asynchronous wrapper, and the synchronous
 * transform is the generic template, which is many times slower. Only then, as a last resort, each
 * key gets a second transform: the internal one from inside that wrapper, which we call under the
 * wrapper's own condition that the FPU is usable.
 */
#include <crypto/aead.h>
#include <linux/err.h>
#include <linux/kmod.h>
#include <linux/random.h>
#include <linux/scatterlist.h>
#include <linux/vmalloc.h>
#ifdef CONFIG_X86
#include <asm/simd.h>
#else
#define may_use_simd()	false	/* only on x86 does a key get a SIMD transform */
#endif
#include "aead.h"
#include "instance.h"

#define CIPHER		"gcm(aes)"
#define CIPHER_SIMD	"__gcm(aes)"
#define PAGES_MAX	(DIV_ROUND_UP(PBFT_MTU_MAX, PAGE_SIZE) + 1)

/* A fast transform was found. That is remembered, because the search runs modprobe. */
static bool checked;
static bool use_simd;	/* that transform is CIPHER_SIMD */

static struct crypto_aead *tfm_new(bool simd, const u8 *key)
{
	const u32 type = simd ? CRYPTO_ALG_INTERNAL : 0;
	struct crypto_aead *tfm;
	int err;

	tfm = crypto_alloc_aead(simd ? CIPHER_SIMD : CIPHER, type, type | CRYPTO_ALG_ASYNC);
	if (IS_ERR(tfm))
		return tfm;
	err = crypto_aead_setkey(tfm, key, PBFT_KEY_LEN) ?:
	      crypto_aead_setauthsize(tfm, PBFT_TAG_LEN);
	if (!err)
		return tfm;
	crypto_free_aead(tfm);
	return ERR_PTR(err);
}

/* Is @tfm assembled by the template gcm_base from a CTR mode and a GHASH? */
static bool is_generic(struct crypto_aead *tfm)
{
	return str_has_prefix(crypto_tfm_alg_driver_name(crypto_aead_tfm(tfm)), "gcm_base(");
}

int pbft_aead_check(void)
{
	static const u8 probe[PBFT_KEY_LEN];
	struct crypto_aead *tfm;
	bool slow;

	if (READ_ONCE(checked))
		return 0;
	/*
	 * Load the AES-NI driver explicitly, because the crypto API does not try to load a module
	 * if the generic AES is built into the kernel.
	 */
	if (IS_ENABLED(CONFIG_X86))
		request_module("crypto-aes");
	tfm = tfm_new(false, probe);
	if (IS_ERR(tfm))
		return PTR_ERR(tfm) == -ENOMEM ? -ENOMEM : -EOPNOTSUPP;
	slow = IS_ENABLED(CONFIG_X86) && is_generic(tfm);
	crypto_free_aead(tfm);
	tfm = slow ? tfm_new(true, probe) : NULL;
	if (tfm == ERR_PTR(-ENOMEM))
		return -ENOMEM;
	if (!IS_ERR_OR_NULL(tfm)) {
		pr_info("using the internal %s, because this kernel's synchronous %s is generic\n",
			CIPHER_SIMD, CIPHER);
		WRITE_ONCE(use_simd, true);
		crypto_free_aead(tfm);
	}
	WRITE_ONCE(checked, !slow || !IS_ERR(tfm));
	return 0;
}

struct pbft_traffic *pbft_traffic_new(u32 period, const u8 *key, const u8 *nonce_key)
{
	struct pbft_traffic *t = kzalloc(sizeof(*t), GFP_KERNEL_ACCOUNT);
	struct crypto_aead *tfm;

	if (!t)
		return ERR_PTR(-ENOMEM);
	tfm = tfm_new(false, key);
	if (IS_ERR(tfm)) {
		kfree(t);
		return ERR_CAST(tfm);
	}
	t->tfm = tfm;
	t->period = period;
	/* The SIMD transform is optional, so a failure to allocate it only costs speed. */
	tfm = READ_ONCE(use_simd) ? tfm_new(true, key) : NULL;
	t->simd = IS_ERR(tfm) ? NULL : tfm;
	if (nonce_key) {
		memcpy(t->nonce_key.key, nonce_key, PBFT_NONCE_KEY_LEN);
		le64_to_cpus(&t->nonce_key.key[0]);
		le64_to_cpus(&t->nonce_key.key[1]);
		atomic_set(&t->counter, get_random_u32());
	}
	return t;
}

void pbft_traffic_free(struct pbft_traffic *t)
{
	if (!t)
		return;
	crypto_free_aead(t->tfm);	/* wipes the key */
	if (t->simd)
		crypto_free_aead(t->simd);
	kfree_sensitive(t);
}

static void free_work_fn(struct work_struct *work)
{
	pbft_traffic_free(container_of(to_rcu_work(work), struct pbft_traffic, free_work));
}

void pbft_traffic_free_rcu(struct pbft_traffic *t)
{
	if (!t)
		return;
	INIT_RCU_WORK(&t->free_work, free_work_fn);
	queue_rcu_work(pbft_wq, &t->free_work);
}

/* Encrypt or decrypt @sg in place. @len counts the text and, for decryption, also the tag. */
static int run(const struct pbft_traffic *t, struct scatterlist *sg, u32 len, const u8 *nonce,
	       bool encrypt)
{
	struct crypto_aead *tfm = t->simd && may_use_simd() ? t->simd : t->tfm;
	u8 iv[16] __aligned(16) = {};	/* the nonce, and space for a driver's block counter */
	struct aead_request on_stack, *req = &on_stack;
	int err;

	/*
	 * The generic GCM driver puts the request's private context into a scatterlist, which must
	 * not point to the stack. So allocate the request if it has such a context.
	 */
	if (crypto_aead_reqsize(tfm))
		req = aead_request_alloc(tfm, GFP_ATOMIC | __GFP_NOWARN);
	if (!req)
		return -ENOMEM;
	memcpy(iv, nonce, PBFT_NONCE_LEN);
	aead_request_set_tfm(req, tfm);
	aead_request_set_callback(req, 0, NULL, NULL);
	aead_request_set_ad(req, sizeof(struct pbft_hdr));
	aead_request_set_crypt(req, sg, sg, len, iv);
	local_bh_disable();	/* so that no softirq finds the FPU in use: see sha256.c */
	err = encrypt ? crypto_aead_encrypt(req) : crypto_aead_decrypt(req);
	local_bh_enable();
	if (req != &on_stack)
		aead_request_free(req);
	return err;
}

/* Like run(), for vmalloc memory. Not inlined, to keep its large stack frame off the usual path. */
static noinline int run_vmalloc(const struct pbft_traffic *t, u8 *data, u32 size, u32 len,
				const u8 *nonce, bool encrypt)
{
	const u32 pages = DIV_ROUND_UP(offset_in_page(data) + size, PAGE_SIZE);
	struct scatterlist sg[PAGES_MAX];
	u32 i, part;

	if (pages > PAGES_MAX)
		return -EMSGSIZE;
	sg_init_table(sg, pages);
	for (i = 0; i < pages; i++, data += part, size -= part) {
		part = min_t(u32, size, PAGE_SIZE - offset_in_page(data));
		sg_set_page(&sg[i], vmalloc_to_page(data), part, offset_in_page(data));
	}
	return run(t, sg, len, nonce, encrypt);
}

static int in_place(const struct pbft_traffic *t, void *data, u32 text_len, const u8 *nonce,
		    bool encrypt)
{
	const u32 size = sizeof(struct pbft_hdr) + text_len + PBFT_TAG_LEN;
	const u32 len = encrypt ? text_len : text_len + PBFT_TAG_LEN;
	struct scatterlist sg;

	if (unlikely(is_vmalloc_addr(data)))
		return run_vmalloc(t, data, size, len, nonce, encrypt);
	sg_init_one(&sg, data, size);
	return run(t, &sg, len, nonce, encrypt);
}

bool pbft_encrypt(struct pbft_traffic *t, void *msg, u32 len, u32 receiver,
		  const struct pbft_message_hash *whole)
{
	struct pbft_nonce_input space;
	const struct pbft_iov in =
		pbft_crypt_begin(msg, len, t->period, atomic_inc_return(&t->counter), whole, &space);
	const struct pbft_crypt_trailer *trailer =
		pbft_crypt_set_nonce(msg, len, siphash(in.base, in.len, &t->nonce_key), receiver);

	return !in_place(t, msg, len - sizeof(struct pbft_hdr), trailer->nonce, true);
}

enum pbft_drop pbft_decrypt(const struct pbft_traffic *t, void *data,
			    const struct pbft_crypt_head *h)
{
	const int err = in_place(t, data, h->text_len, pbft_crypt_trailer(data, h)->nonce, false);

	if (unlikely(err))
		return err == -ENOMEM ? PBFT_DROP_NOMEM : PBFT_DROP_MAC;
	pbft_crypt_restore(data);
	return PBFT_OK;
}
