/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFT_SERVICES_EXEC_PERTURB_ENV_H
#define PBFT_SERVICES_EXEC_PERTURB_ENV_H

/*
 * In the process that will run the program @argv: change what must not matter to it. Files that
 * are arguments stay the same. Return its environment.
 */
char *const *pbft_strange_place(char **argv);

#endif /* PBFT_SERVICES_EXEC_PERTURB_ENV_H */
