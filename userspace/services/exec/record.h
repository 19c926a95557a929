/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Records the input of a service for pbft-service-check. The file is a series of frames, encoded
 * as in Documentation/develop/services.rst, of these kinds:
 *
 *	R	le32 version, service name	a daemon has started recording
 *	B	a batch				as the service received it
 *	K	string key			public key of the batch's next open client
 *	S	string key, value		an entry from before the recording began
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

/*
 * Append a batch to the recording. @frame includes its length prefix. This and the following
 * pbft_recording_*() functions do nothing if @r is NULL.
 */
void pbft_recording_batch(struct pbft_recording *r, const void *frame, size_t len);
/*
 * Call when an operation starts, to record the public key of its client if that is an open
 * (unregistered) client. For other clients @key is NULL.
 */
void pbft_recording_open_key(struct pbft_recording *r, const u8 *key);
/* Record a value that the service has read, if it was in the state before the recording began. */
void pbft_recording_found(struct pbft_recording *r, const void *key, u32 klen, const void *value,
			  u32 vlen);
/* Call before the service changes @key, so that the new value is not recorded as initial state. */
void pbft_recording_changed(struct pbft_recording *r, const void *key, u32 klen);

/* A recording that is mapped into memory for reading. @at is the offset of the next frame. */
struct pbft_recorded {
	const u8 *data;
	size_t len, at;
};

/* Map the recording in @fd. Return 0 or -errno, which is -EBADMSG if the file is no recording. */
int pbft_recorded_open(struct pbft_recorded *r, int fd);
void pbft_recorded_close(struct pbft_recorded *r);
/* Return 1 with the next frame, or 0 if no complete frame remains at r->at. */
int pbft_recorded_next(struct pbft_recorded *r, struct pbft_frame *f);

#endif /* PBFT_SERVICES_EXEC_RECORD_H */
