/* SPDX-License-Identifier: GPL-2.0 */
/* The protocol of Documentation/develop/services.rst, as a service sees it. */
#ifndef PBFT_TOOLS_SERVICE_FRAMES_H
#define PBFT_TOOLS_SERVICE_FRAMES_H

#include <stdbool.h>
#include <pbft/service.h>

#define PROTOCOL	1

/*
 * Move the pipes to pbftd away from standard input and output, so that the service's own output
 * goes to the log. Every failure in this file exits with an error message.
 */
void frames_begin(void);

/* Return @memory, or exit if it is NULL. */
void *need(void *memory);

/* Return the next frame, which the caller frees, or NULL if pbftd has exited. */
uint8_t *frame_take(uint32_t *len);

/* Build a frame from its type letter and its fields. The next frame_take() sends it. */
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
