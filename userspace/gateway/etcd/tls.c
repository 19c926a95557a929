// SPDX-License-Identifier: GPL-2.0
/* TLS for client connections. Every client must present a certificate. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include "gateway.h"
#include "lib/cli/cli.h"

static int select_protocol(SSL *ssl, const u8 **out, u8 *out_len, const u8 *offered,
			   unsigned int len, void *arg)
{
	static const u8 ours[] = "\x02h2\x08http/1.1";

	if (len && SSL_select_next_proto((u8 **)out, out_len, ours, sizeof(ours) - 1, offered,
					 len) == OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_OK;
	return SSL_TLSEXT_ERR_NOACK;
}

/* Fail on an encrypted key, for which OpenSSL would otherwise prompt on the terminal. */
static int no_passphrase(char *buf, int size, int writing, void *arg)
{
	return -1;
}

static SSL_CTX *fail(SSL_CTX *ctx, const char *file, const char *what)
{
	const unsigned long err = ERR_peek_error();

	report_error("%s: cannot load %s: %s", file, what,
		     ERR_SYSTEM_ERROR(err) ? strerror(ERR_GET_REASON(err)) :
		     ERR_reason_error_string(err) ?: "unknown error");
	SSL_CTX_free(ctx);
	return NULL;
}

SSL_CTX *tls_open(const char *cert, const char *key, const char *client_ca)
{
	SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());

	if (!ctx)
		return fail(ctx, "OpenSSL", "TLS");
	SSL_CTX_set_default_passwd_cb(ctx, no_passphrase);
	if (SSL_CTX_use_certificate_chain_file(ctx, cert) != 1)
		return fail(ctx, cert, "a certificate in PEM format");
	if (SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1 ||
	    SSL_CTX_check_private_key(ctx) != 1)
		return fail(ctx, key, "the certificate's unencrypted private key in PEM format");
	if (SSL_CTX_load_verify_locations(ctx, client_ca, NULL) != 1)
		return fail(ctx, client_ca, "CA certificates in PEM format");
	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
	SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION);
	/* Sessions are not resumed, so that every connection's certificate is verified. */
	SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(ctx, 0);
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_alpn_select_cb(ctx, select_protocol, NULL);
	return ctx;
}

static ssize_t io_result(struct conn *c, int ret)
{
	const int err = SSL_get_error(c->ssl, ret);

	if (ret > 0)
		return ret;
	if (err == SSL_ERROR_SSL && !c->protocol)
		c->g->handshakes_failed++;
	ERR_clear_error();
	errno = err == SSL_ERROR_WANT_READ || err == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
	return -1;
}

ssize_t tls_read(struct conn *c, void *data, size_t len)
{
	return io_result(c, SSL_read(c->ssl, data, len));
}

ssize_t tls_write(struct conn *c, const void *data, size_t len)
{
	return io_result(c, SSL_write(c->ssl, data, min_t(size_t, len, 4 * CONN_WRITE)));
}
