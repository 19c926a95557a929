/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_PERTURB_ENV_H
#define PBFT_SERVICES_EXEC_PERTURB_ENV_H

/*
 * Call in the process that will run @argv, to perturb everything that must not affect its results.
 * File arguments still name the same files. Return the environment to use.
 */
char *const *pbft_perturb_env(char **argv);

#endif /* PBFT_SERVICES_EXEC_PERTURB_ENV_H */
