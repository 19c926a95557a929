// SPDX-License-Identifier: GPL-2.0
/* Formats the messages of report_error(), and prints them only with FUZZ_TRACE. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include "reports.h"

static bool reported;

void __wrap_report_error(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

void __wrap_report_error(const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	if (getenv("FUZZ_TRACE"))
		fprintf(stderr, "%s\n", text);
	reported |= strstr(text, "warning: ") != text;
}

int fuzz_reported(int rc)
{
	fuzz_check(rc >= 0 || reported, "error %d has no message", rc);
	reported = false;
	return rc;
}
