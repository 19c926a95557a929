/* SPDX-License-Identifier: GPL-2.0 */
/* Finds the Python package pbft for a service, because a service does not inherit PYTHONPATH. */
#ifndef PBFT_SERVICES_EXEC_PYTHON_H
#define PBFT_SERVICES_EXEC_PYTHON_H

/*
 * Return the directory to put in PYTHONPATH if a script in @argv imports the package pbft, and
 * Python would not otherwise find the copy that was built or installed with this program. In all
 * other cases return NULL.
 */
const char *pbft_python_path(char *const *argv);

#endif /* PBFT_SERVICES_EXEC_PYTHON_H */
