/* SPDX-License-Identifier: GPL-2.0 */
/* Just enough HTTP for metrics and probes: one request without a body per connection. */
#ifndef PBFT_LIB_UTIL_HTTP_PAGE_H
#define PBFT_LIB_UTIL_HTTP_PAGE_H

#include "stream_server.h"

#define PBFT_HTTP_REQUEST_MAX	16384
#define PBFT_HTTP_TEXT		"text/plain; version=0.0.4; charset=utf-8"
#define PBFT_HTTP_OK		"200 OK"
#define PBFT_HTTP_NOT_FOUND	"404 Not Found"
#define PBFT_HTTP_UNAVAILABLE	"503 Service Unavailable"

/* Answer a GET or HEAD of @path, or set c->deferred. @head is the request with its headers. */
typedef void (*pbft_page_fn)(struct pbft_server *s, struct pbft_connection *c, const char *path,
			     const char *head);

/* Do the work of pbft_server.request(), and pass a well-formed request to @page. */
size_t pbft_http_request(struct pbft_server *s, struct pbft_connection *c, pbft_page_fn page);
void pbft_http_answer(struct pbft_server *s, struct pbft_connection *c, const char *status,
		      const char *type, const char *body);

#endif /* PBFT_LIB_UTIL_HTTP_PAGE_H */
