/* SPDX-License-Identifier: GPL-2.0 */
/* Finds the Python package pbft for a service, which gets no PYTHONPATH from its user. */
#ifndef PBFT_SERVICES_EXEC_PYTHON_H
#define PBFT_SERVICES_EXEC_PYTHON_H

/*
 * Return the directory for PYTHONPATH if a script in @argv imports the package, and Python would
 * not find the copy that was built or installed with this program. Otherwise return NULL.
 */
const char *pbft_python_path(char *const *argv);

#endif /* PBFT_SERVICES_EXEC_PYTHON_H */
