// SPDX-License-Identifier: GPL-2.0
/*
 * bench-spin NS SECONDS: repeatedly time a computation that takes NS when undisturbed. It makes no
 * system calls, so any variation comes from the machine. The result is a lower bound on the tail
 * latency of any operation of that length.
 */
#include <stdio.h>
#include <stdlib.h>
#include "lib/util/clock.h"
#include "result.h"

static u64 spin(u64 steps)
{
	u64 began = now_ns(), i;

	for (i = 0; i < steps; i++)
		__asm__ volatile("" : : : "memory");
	return now_ns() - began;
}

/* Return the number of steps that take @ns when nothing interrupts them. */
static u64 steps_of(u64 ns)
{
	u64 steps = 1 << 16, least = spin(steps), took;
	int i;

	for (i = 0; i < 1000; i++) {
		took = spin(steps);
		least = took < least ? took : least;
	}
	return least ? steps * ns / least : 0;
}

int main(int argc, char **argv)
{
	u64 ns = argc == 3 ? strtoull(argv[1], NULL, 10) : 0, steps, began, now;
	double seconds = argc == 3 ? atof(argv[2]) : 0;
	static struct hist hist;

	if (!ns || ns > NSEC_PER_SEC || seconds <= 0) {
		fputs("usage: bench-spin NS SECONDS, NS up to 1000000000\n", stderr);
		return 2;
	}
	steps = steps_of(ns);
	began = now_ns();
	do {
		hist_add(&hist, spin(steps));
		now = now_ns();
	} while (now - began < seconds * NSEC_PER_SEC);
	result_print(&hist, 1, now - began, 0);
	return 0;
}
