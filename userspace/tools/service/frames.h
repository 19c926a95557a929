/* SPDX-License-Identifier: GPL-2.0 */
/* The protocol of Documentation/develop/services.rst, as a service sees it. */
#ifndef PBFT_TOOLS_SERVICE_FRAMES_H
#define PBFT_TOOLS_SERVICE_FRAMES_H

#include <stdbool.h>
#include <pbft/service.h>

#define PROTOCOL	1

/*
 * From here on standard input and output are no longer pbftd's: what the service prints is in
 * the log. All that fails in this file ends the program, with a sentence.
 */
void frames_begin(void);

/* Memory that is never NULL. */
void *need(void *memory);

/* The next frame, for free(), or NULL: there is none, for pbftd has ended. */
uint8_t *frame_take(uint32_t *len);

/* A frame that goes out at the next frame_take(): its letter, its fields. */
void frame_begin(char letter, size_t len);
void frame_add(const void *data, size_t len);
void frame_string(struct pbft_bytes b);

static inline uint32_t get_le32(const uint8_t *p)
{
	return p[0] | p[1] << 8 | p[2] << 16 | (uint32_t)p[3] << 24;
}

static inline uint64_t get_le64(const uint8_t *p)
{
	return get_le32(p) | (uint64_t)get_le32(p + 4) << 32;
}

#endif /* PBFT_TOOLS_SERVICE_FRAMES_H */
