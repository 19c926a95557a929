/* SPDX-License-Identifier: GPL-2.0 */
/* The cluster file, pbft-cluster(5), as a client needs it. See pbft_cluster(3). */
#ifndef PBFT_PUBLIC_CLUSTER_H
#define PBFT_PUBLIC_CLUSTER_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define PBFT_CLUSTER_CLIENTS_MAX	4096	/* maximum number of clients in a cluster file */
#define PBFT_FIRST_CLIENT_ID		64
#define PBFT_LAST_CLIENT_ID		0x7fffffffu

struct pbft_cluster;

/*
 * Find the cluster file as the tools do without -c, and write its name to the @size bytes at @path.
 * Return 0, or -ENOENT or -ENAMETOOLONG with an error message in @err, which may be NULL.
 */
int pbft_cluster_find(char *path, size_t size, char *err, size_t errlen);

/**
 * pbft_cluster_open() - read a cluster file
 * @cluster: set when 0 is returned; pbft_cluster_close() frees it
 * @path: path of the cluster file
 * @err: on failure, receives an error message that names the file and line; may be NULL
 * @errlen: bytes of @err
 *
 * The cluster object is immutable, so any number of threads may use it.
 *
 * Return 0 or -errno.
 */
int pbft_cluster_open(struct pbft_cluster **cluster, const char *path, char *err, size_t errlen);
/* Like pbft_cluster_open(), from the string @text. @name replaces the file name in @err. */
int pbft_cluster_open_text(struct pbft_cluster **cluster, const char *name, const char *text,
			   char *err, size_t errlen);
/*
 * Like pbft_cluster_open(), for a program that cannot write @path. Clients store each new epoch in
 * the file @copy instead, and the newer of the two files is read.
 */
int pbft_cluster_open_copy(struct pbft_cluster **cluster, const char *path, const char *copy,
			   char *err, size_t errlen);
/* Free @cluster, which may be NULL. All its clients and transports must be closed already. */
void pbft_cluster_close(struct pbft_cluster *cluster);

/* @err is 0 or -errno, and @message is one line for the program's log. */
typedef void (*pbft_save_fn)(int err, const char *message);

/*
 * Call @fn whenever a client of @cluster has stored a new epoch in the cluster file, or has failed
 * to. By default a failure is printed on the standard error. Set this before @cluster is used.
 */
void pbft_cluster_on_save(struct pbft_cluster *cluster, pbft_save_fn fn);

/* The value of Id in [Cluster]. */
uint64_t pbft_cluster_id(const struct pbft_cluster *cluster);

/* The number of replicas, and how many of them, in any combination, may be faulty at a time. */
uint32_t pbft_cluster_replicas(const struct pbft_cluster *cluster);
uint32_t pbft_cluster_faults(const struct pbft_cluster *cluster);

/* Look up the client that has @public_key. Return 0, or -ENOENT if there is none. */
int pbft_cluster_client_id(const struct pbft_cluster *cluster, const uint8_t public_key[32],
			   uint32_t *id);
/* Look up the client that is called @name. Return 0, -ENOENT, or -ENOTUNIQ if there are several. */
int pbft_cluster_client_named(const struct pbft_cluster *cluster, const char *name, uint32_t *id);
/* Return 1 if several clients can use the key of client @id at the same time, and otherwise 0. */
int pbft_cluster_is_shareable(const struct pbft_cluster *cluster, uint32_t id);

/*
 * Check that @private_key was not pasted into the cluster file as a PublicKey by mistake. Return 0,
 * or -EKEYREJECTED with an error message in @err.
 */
int pbft_cluster_hides(const struct pbft_cluster *cluster, const uint8_t private_key[32],
		       char *err, size_t errlen);

#ifdef __cplusplus
}
#endif

#endif /* PBFT_PUBLIC_CLUSTER_H */
