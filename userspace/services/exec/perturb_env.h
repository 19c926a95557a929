/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_PERTURB_ENV_H
#define PBFT_SERVICES_EXEC_PERTURB_ENV_H

/*
 * Change the working directory, host name and environment, so that a test can detect a service
 * whose results depend on them. Call this in the process that will exec @argv; relative file names
 * in @argv are made absolute. Return the environment to pass to exec.
 */
char *const *pbft_perturb_env(char **argv);

#endif /* PBFT_SERVICES_EXEC_PERTURB_ENV_H */
