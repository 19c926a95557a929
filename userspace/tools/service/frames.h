/* SPDX-License-Identifier: GPL-2.0 */
/* The service's end of its protocol with pbftd. See Documentation/develop/services.rst. */
#ifndef PBFT_TOOLS_SERVICE_FRAMES_H
#define PBFT_TOOLS_SERVICE_FRAMES_H

#include <linux/unaligned.h>
#include <stdbool.h>
#include <pbft/service.h>

#define PROTOCOL	1

/*
 * pbftd's pipes arrive as standard input and output. Move them to other descriptors, so that what
 * the service prints goes to the log. All functions here exit with an error message on failure.
 */
void frames_begin(void);

/* Return @memory, or exit if it is NULL. */
void *need(void *memory);

/* Return the next frame, which the caller frees, or NULL if pbftd has exited. */
uint8_t *frame_take(uint32_t *len);

/* Return pbftd's answer to a lookup, which has at least two bytes. The caller frees it. */
uint8_t *frame_answer(uint32_t *len);

/* Build a frame from its type letter and its fields. The next frame_take() sends it. */
void frame_begin(char letter, size_t len);
void frame_add(const void *data, size_t len);
void frame_number(uint32_t v);
void frame_string(struct pbft_bytes b);

#endif /* PBFT_TOOLS_SERVICE_FRAMES_H */
