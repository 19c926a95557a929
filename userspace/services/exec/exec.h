/* SPDX-License-Identifier: GPL-2.0 */
/* A service that runs in its own process (Documentation/develop/services.rst). */
#ifndef PBFT_SERVICES_EXEC_EXEC_H
#define PBFT_SERVICES_EXEC_EXEC_H

#include "apply/service.h"
#include "process.h"

#define PBFT_SERVICE_PROTOCOL	1

/*
 * Start the service that @opts names. @opts must stay valid until the service is stopped. Return 0,
 * or -errno with an error message in @err.
 */
int pbft_service_exec(const struct pbft_service_ops **out, const struct pbft_run_opts *opts,
		      char *err, size_t errlen);
/*
 * Start @now as store->service. If next->service is set, also start that as store->next_service,
 * with the other options of @now. Return as pbft_service_exec() does.
 */
int pbft_services_exec(struct pbft_store_opts *store, const struct pbft_run_opts *now,
		       struct pbft_run_opts *next, char *err, size_t errlen);
/* Stop the service. @ops may be NULL. */
void pbft_service_exec_stop(const struct pbft_service_ops *ops);

#endif /* PBFT_SERVICES_EXEC_EXEC_H */
