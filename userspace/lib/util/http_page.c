// SPDX-License-Identifier: GPL-2.0
#include <stdio.h>
#include <string.h>

#include "http_page.h"

void pbft_http_answer(struct pbft_server *s, struct pbft_connection *c, const char *status,
		      const char *type, const char *body)
{
	char head[256];
	int len = snprintf(head, sizeof(head),
			   "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n",
			   status, type, strlen(body));

	pbft_server_send(s, c, head, len);
	if (strncmp((const char *)c->in, "HEAD ", 5))
		pbft_server_send(s, c, body, strlen(body));
}

size_t pbft_http_request(struct pbft_server *s, struct pbft_connection *c, pbft_page_fn page)
{
	char *text = (char *)c->in, method[8], path[16];
	char *end = memmem(text, c->in_len, "\n\r\n", 3) ?: memmem(text, c->in_len, "\n\n", 2);

	if (!end)
		return 0;
	*end = 0;
	if (sscanf(text, "%7[A-Z] %15[^ ?\r\n]", method, path) != 2)
		pbft_http_answer(s, c, "400 Bad Request", PBFT_HTTP_TEXT, "Malformed HTTP request.\n");
	else if (strcmp(method, "GET") && strcmp(method, "HEAD"))
		pbft_http_answer(s, c, "405 Method Not Allowed", PBFT_HTTP_TEXT,
				 "Metrics can only be read.\n");
	else
		page(s, c, path, text);
	*end = '\n';
	c->ends = !c->deferred;
	return c->deferred ? 0 : c->in_len;
}
