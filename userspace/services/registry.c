// SPDX-License-Identifier: GPL-2.0
/* The services that are part of pbftd, for --service NAME. */
#include "apply/service.h"
#include "services/mvcc/mvcc.h"
#include "services/redis/redis.h"

const struct pbft_service_ops *pbft_service_named(const char *name)
{
	static const struct pbft_service_ops *const services[] = {
		&pbft_service_kv,
		&pbft_service_mvcc,
		&pbft_service_redis,
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(services); i++)
		if (!strcmp(name, services[i]->name))
			return services[i];
	return NULL;
}
