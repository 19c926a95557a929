/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Records the input of a service for pbft-service-check. The frames are formed as in
 * Documentation/develop/services.rst:
 *
 *	R	le32 version, service name	marks the start of a daemon
 *	B	a batch				as the service received it
 *	K	string key			of the next open client in the last batch
 *	S	string key, value		was in the state before the recording began
 */
#ifndef PBFT_SERVICES_EXEC_RECORD_H
#define PBFT_SERVICES_EXEC_RECORD_H

#include "process.h"

struct pbft_recording;

/*
 * Open the file for appending, and create it if necessary. Return 0, or -errno with an error
 * message in @err.
 */
int pbft_recording_open(struct pbft_recording **out, const char *path, const char *name, char *err,
			size_t errlen);
void pbft_recording_close(struct pbft_recording *r);

/* The functions below record nothing if @r is NULL. @frame includes its length prefix. */
void pbft_recording_batch(struct pbft_recording *r, const void *frame, size_t len);
/* An operation of the batch starts. @key is its open client's key, or NULL. */
void pbft_recording_open_key(struct pbft_recording *r, const u8 *key);
/* The service has read this value from the state. */
void pbft_recording_found(struct pbft_recording *r, const void *key, u32 klen, const void *value,
			  u32 vlen);
/* The service is about to change this key. */
void pbft_recording_changed(struct pbft_recording *r, const void *key, u32 klen);

/* The file, in memory. */
struct pbft_recorded {
	const u8 *data;
	size_t len, at;
};

/* Return 0 or -errno; -EBADMSG if the file is not a recording. */
int pbft_recorded_open(struct pbft_recorded *r, int fd);
void pbft_recorded_close(struct pbft_recorded *r);
/* Return 1 with the next frame, or 0 if no complete frame remains at r->at. */
int pbft_recorded_next(struct pbft_recorded *r, struct pbft_frame *f);

#endif /* PBFT_SERVICES_EXEC_RECORD_H */
