/* SPDX-License-Identifier: GPL-2.0 */
#ifndef PBFTD_SERVICE_STRANGE_H
#define PBFTD_SERVICE_STRANGE_H

/*
 * In the process that will run the program @argv: change what must not matter to it. Files that
 * are arguments stay the same. Return its environment.
 */
char *const *pbft_strange_place(char **argv);

#endif /* PBFTD_SERVICE_STRANGE_H */
