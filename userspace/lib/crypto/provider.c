// SPDX-License-Identifier: GPL-2.0
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <stdlib.h>
#include <string.h>

#include "algorithms.h"
#include "core/base/types.h"
#include "provider.h"

/* Does the colon-separated list @names begin with @name? */
static bool first_name_is(const char *names, const char *name)
{
	return strcspn(names, ":") == strlen(name) && !strncmp(names, name, strlen(name));
}

/* Copy the functions of algorithm @name from @provider. Return the bitmap of their ids. */
static unsigned int copy_functions(struct pbft_algorithm *to, const OSSL_PROVIDER *provider,
				   int operation, const char *name)
{
	const OSSL_DISPATCH *d;
	unsigned int found = 0;
	int no_cache;
	const OSSL_ALGORITHM *list = OSSL_PROVIDER_query_operation(provider, operation, &no_cache);

	for (const OSSL_ALGORITHM *a = list; a && a->algorithm_names && !found; a++) {
		if (!first_name_is(a->algorithm_names, name))
			continue;
		for (d = a->implementation; d->function_id; d++) {
			if ((size_t)d->function_id >= ARRAY_SIZE(to->fn))
				continue;
			to->fn[d->function_id] = *d;
			found |= 1u << d->function_id;
		}
	}
	OSSL_PROVIDER_unquery_operation(provider, operation, list);
	to->provider_ctx = OSSL_PROVIDER_get0_provider_ctx(provider);
	return found;
}

/* Let EVP choose the provider, and copy its functions. */
static bool fetch(struct pbft_algorithm *to, const struct pbft_algorithm_cache *cache)
{
	unsigned int found;

	ERR_clear_error();
	to->cipher = EVP_CIPHER_fetch(NULL, cache->name, NULL);
	if (!to->cipher) {
		pbft_cipher_failure(cache->name);
		ERR_clear_error();
		return false;
	}
	found = copy_functions(to, EVP_CIPHER_get0_provider(to->cipher), cache->operation,
			       EVP_CIPHER_get0_name(to->cipher));
	return (found & cache->needed) == cache->needed;
}

const struct pbft_algorithm *pbft_algorithm_fetch(struct pbft_algorithm_cache *cache)
{
	struct pbft_algorithm *cached = atomic_load(&cache->fetched), *a;

	if (cached)
		return cached;
	a = calloc(1, sizeof(*a));
	if (!a)
		return NULL;
	if (fetch(a, cache) && atomic_compare_exchange_strong(&cache->fetched, &cached, a))
		return a;
	EVP_CIPHER_free(a->cipher);
	free(a);
	return cached;
}
