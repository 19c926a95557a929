// SPDX-License-Identifier: GPL-2.0
/* Parses, prints and compares endpoints, which are a numeric address or a host name, and a port. */
#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>

#include "cluster.h"

#define DIGITS		"0123456789"
#define LETTERS		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define LABEL_MAX	63

/* ---- addresses -------------------------------------------------------------------------- */

/* The cast also works for IPv6, because both families have the port at the same offset. */
u16 pbft_address_port(const struct sockaddr_storage *addr)
{
	return ntohs(((const struct sockaddr_in *)addr)->sin_port);
}

void pbft_address_set_port(struct sockaddr_storage *addr, u16 port)
{
	((struct sockaddr_in *)addr)->sin_port = htons(port);
}

bool pbft_address_is_wildcard(const struct sockaddr_storage *addr)
{
	if (addr->ss_family == AF_INET6)
		return IN6_IS_ADDR_UNSPECIFIED(&((const struct sockaddr_in6 *)addr)->sin6_addr);
	return !((const struct sockaddr_in *)addr)->sin_addr.s_addr;
}

bool pbft_address_is_unicast(const struct sockaddr_storage *addr)
{
	const u32 v4 = ntohl(((const struct sockaddr_in *)addr)->sin_addr.s_addr);

	if (pbft_address_is_wildcard(addr))
		return false;
	if (addr->ss_family == AF_INET6)
		return !IN6_IS_ADDR_MULTICAST(&((const struct sockaddr_in6 *)addr)->sin6_addr);
	return v4 != INADDR_BROADCAST && !IN_MULTICAST(v4);
}

bool pbft_address_covers(const struct sockaddr_storage *a, const struct sockaddr_storage *b)
{
	return !memcmp(a, b, sizeof(*a)) ||
	       (pbft_address_is_wildcard(a) && pbft_address_port(a) == pbft_address_port(b));
}

/* ---- parsing ---------------------------------------------------------------------------- */

/*
 * Split @text, "HOST:PORT" or "[HOST]:PORT", into node->host and the family and port of
 * node->endpoint. HOST may be a numeric address. Return NULL, or an error message.
 */
static const char *split(struct pbft_node *node, const char *text)
{
	const bool bracketed = *text == '[';
	const char *end, *port_text;
	u64 port;

	if (bracketed) {
		text++;
		end = strchr(text, ']');
		if (!end || end[1] != ':')
			return "an IPv6 endpoint is [ADDRESS]:PORT";
		port_text = end + 2;
	} else {
		end = strrchr(text, ':');
		if (!end)
			return "an endpoint is ADDRESS:PORT";
		port_text = end + 1;
	}
	if (port_text[strspn(port_text, DIGITS)] ||
	    !pbft_number_from_text(&port, port_text, 65535) || !port)
		return "the port is a number from 1 to 65535";
	if (end - text > PBFT_HOST_MAX)
		return "the address is too long";
	memset(node->host, 0, sizeof(node->host));
	memcpy(node->host, text, end - text);
	node->endpoint = (struct sockaddr_storage){ .ss_family = bracketed ? AF_INET6 : AF_INET };
	node->endpoint_len = bracketed ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
	pbft_address_set_port(&node->endpoint, port);
	return NULL;
}

static const char *parse_numeric(struct sockaddr_storage *addr, const char *host)
{
	struct in6_addr *in6 = &((struct sockaddr_in6 *)addr)->sin6_addr;

	if (addr->ss_family == AF_INET) {
		if (inet_pton(AF_INET, host, &((struct sockaddr_in *)addr)->sin_addr) != 1)
			return "not a numeric IPv4 address, or an IPv6 address in brackets";
		return NULL;
	}
	if (strchr(host, '%'))
		return "an address with a zone, %..., is valid on one machine only";
	if (inet_pton(AF_INET6, host, in6) != 1)
		return "not a numeric IPv6 address";
	if (IN6_IS_ADDR_V4MAPPED(in6))
		return "an IPv4 address is written without brackets";
	if (IN6_IS_ADDR_LINKLOCAL(in6))
		return "a link-local address refers to a different host on every machine";
	return NULL;
}

static const char *parse_unicast(struct sockaddr_storage *addr, const char *host)
{
	return parse_numeric(addr, host) ?:
	       pbft_address_is_unicast(addr) ? NULL : "not the address of one host";
}

/*
 * Is @host meant as a numeric address, not a name? Forms such as 10.1 and 0x7f000001 count too,
 * because the resolver takes them as addresses.
 */
static bool looks_numeric(const char *host)
{
	struct in_addr ignored;

	return !strpbrk(host, LETTERS) || strpbrk(host, ":%") || inet_aton(host, &ignored);
}

/*
 * Validate a host name as in RFC 1123, and convert it to lower case. Underscores are allowed too,
 * because container runtimes use them.
 */
static const char *parse_name(char *host)
{
	for (const char *label = host; *label;) {
		const size_t len = strspn(label, LETTERS DIGITS "-_");

		if (!len || len > LABEL_MAX || *label == '-' || (label[len] && label[len] != '.'))
			return "a host name has letters, digits and hyphens, with single dots between them";
		label += len + !!label[len];
	}
	for (; *host; host++)
		if (*host >= 'A' && *host <= 'Z')
			*host += 'a' - 'A';
	return NULL;
}

const char *pbft_node_set_endpoint(struct pbft_node *node, const char *text)
{
	const char *wrong = split(node, text);

	if (wrong)
		return wrong;
	if (!looks_numeric(node->host))
		return parse_name(node->host);
	wrong = parse_unicast(&node->endpoint, node->host);
	memset(node->host, 0, sizeof(node->host));
	return wrong;
}

bool pbft_same_endpoint(const struct pbft_node *a, const struct pbft_node *b)
{
	return !strcmp(a->host, b->host) && a->endpoint_len == b->endpoint_len &&
	       !memcmp(&a->endpoint, &b->endpoint, a->endpoint_len);
}

/* ---- printing --------------------------------------------------------------------------- */

/* Format the scope as "%eth0", or as a number if the interface has no name here. */
static void scope_to_text(char text[IF_NAMESIZE + 1], u32 scope)
{
	text[0] = scope ? '%' : 0;
	if (scope && !if_indextoname(scope, text + 1))
		snprintf(text + 1, IF_NAMESIZE, "%u", scope);
}

void pbft_endpoint_to_text(char text[PBFT_ENDPOINT_TEXT_LEN],
			   const struct sockaddr_storage *addr)
{
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)addr;
	const struct sockaddr_in *in = (const struct sockaddr_in *)addr;
	char host[INET6_ADDRSTRLEN], scope[IF_NAMESIZE + 1];

	if (addr->ss_family == AF_INET6) {
		inet_ntop(AF_INET6, &in6->sin6_addr, host, sizeof(host));
		scope_to_text(scope, in6->sin6_scope_id);
		snprintf(text, PBFT_ENDPOINT_TEXT_LEN, "[%s%s]:%u", host, scope,
			 ntohs(in6->sin6_port));
	} else if (addr->ss_family == AF_INET) {
		inet_ntop(AF_INET, &in->sin_addr, host, sizeof(host));
		snprintf(text, PBFT_ENDPOINT_TEXT_LEN, "%s:%u", host,
			 ntohs(in->sin_port));
	} else {
		strcpy(text, "(none)");
	}
}

const char *pbft_node_endpoint(char text[PBFT_ENDPOINT_TEXT_LEN], const struct pbft_node *node)
{
	const bool v6 = node->endpoint.ss_family == AF_INET6;

	if (node->host[0])
		snprintf(text, PBFT_ENDPOINT_TEXT_LEN, "%s%s%s:%u", v6 ? "[" : "", node->host,
			 v6 ? "]" : "", pbft_address_port(&node->endpoint));
	else
		pbft_endpoint_to_text(text, &node->endpoint);
	return text;
}
