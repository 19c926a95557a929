// SPDX-License-Identifier: GPL-2.0
/* TLS for client connections. Every client must present a certificate. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <time.h>

#include "gateway.h"
#include "lib/cli/cli.h"
#include "lib/cli/options.h"

enum { CERT, KEY, CLIENT_CA, FILES };

struct tls {
	SSL_CTX *ctx;
	const char *file[FILES];
	struct stat seen[FILES];	/* as of the last attempt to load them */
	const struct values *names;
	bool invalid_logged;
};

static struct tm time_of(const ASN1_TIME *t)
{
	struct tm tm = { 0 };

	ASN1_TIME_to_tm(t, &tm);
	return tm;
}

static const char *describe(const X509 *cert)
{
	const struct tm from = time_of(X509_get0_notBefore(cert)), to = time_of(X509_get0_notAfter(cert));
	char subject[96] = "", issuer[96] = "", first[24] = "", last[24] = "";
	static char text[288];

	X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof(subject));
	X509_NAME_oneline(X509_get_issuer_name(cert), issuer, sizeof(issuer));
	strftime(first, sizeof(first), "%F %R", &from);
	strftime(last, sizeof(last), "%F %R", &to);
	snprintf(text, sizeof(text), "%s, issued by %s, valid from %s to %s UTC", subject, issuer, first,
		 last);
	return text;
}

/* A subject with several common names is refused, because programs differ in which one counts. */
static bool has_name(const X509 *cert, const struct values *names)
{
	const X509_NAME *subject = X509_get_subject_name(cert);
	const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
	bool found = false;
	u8 *name = NULL;
	int len;

	if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
		return false;
	len = ASN1_STRING_to_UTF8(&name, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
	for (int i = 0; len > 0 && i < names->count; i++)
		found |= strlen(names->v[i]) == (size_t)len && !memcmp(names->v[i], name, len);
	OPENSSL_free(name);
	return found;
}

/* OpenSSL calls this for each certificate of the client's chain, with its own verdict in @good. */
static int verify(int good, X509_STORE_CTX *store)
{
	const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
	const X509 *cert = X509_STORE_CTX_get_current_cert(store) ?: X509_STORE_CTX_get0_cert(store);
	const struct conn *c = SSL_get_app_data(ssl);
	const X509 *leaf = X509_STORE_CTX_get0_cert(store);
	const struct values *names = c->g->tls->names;

	if (good && names->count && !has_name(leaf, names)) {
		peer_log(&c->peer, "the client's certificate is refused under --tls-client-name: %s",
			 describe(leaf));
		X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
		return false;
	}
	if (!good && X509_STORE_CTX_get_error_depth(store))
		peer_log(&c->peer, "an authority in the chain of this certificate is refused: %s",
			 describe(leaf));
	if (!good)
		peer_log(&c->peer, "the client's certificate is refused under --tls-client-ca: %s: %s",
			 X509_verify_cert_error_string(X509_STORE_CTX_get_error(store)), describe(cert));
	return good;
}

/*
 * OpenSSL takes the first authority with the issuer's name, but a renewed one keeps its name. So let
 * the signature decide.
 */
static int has_issued(X509_STORE_CTX *store, X509 *cert, X509 *issuer)
{
	int issued;

	ERR_set_mark();
	issued = X509_check_issued(issuer, cert) == X509_V_OK &&
		 X509_verify(cert, X509_get0_pubkey(issuer)) > 0;
	ERR_pop_to_mark();
	return issued;
}

/* ---- loading the files ----------------------------------------------------------- */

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
	ERR_clear_error();
	SSL_CTX_free(ctx);
	return NULL;
}

/* OpenSSL skips what is not PEM, and would so drop a certificate in UTF-16 without a word. */
static bool is_text(const char *file)
{
	struct stat sb;
	FILE *f = !stat(file, &sb) && S_ISREG(sb.st_mode) ? fopen(file, "re") : NULL;
	int c;

	if (!f)
		return true;
	while ((c = getc(f)) > 0)
		;
	fclose(f);
	if (!c)
		report_error("%s: cannot load it: it has UTF-16 or binary data; save it as PEM in ASCII, for example with \"iconv -f UTF-16 -t UTF-8\"",
			     file);
	return c;
}

static SSL_CTX *load(const char *cert, const char *key, const char *client_ca)
{
	SSL_CTX *ctx;

	if (!is_text(cert) || !is_text(key) || !is_text(client_ca))
		return NULL;
	ctx = SSL_CTX_new(TLS_server_method());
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
	SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, verify);
	X509_STORE_set_check_issued(SSL_CTX_get_cert_store(ctx), has_issued);
	/* Trust an intermediate authority without its root, which may have signed others too. */
	X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx), X509_V_FLAG_PARTIAL_CHAIN);
	SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION);
	/* Sessions are not resumed, so that every connection's certificate is verified. */
	SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
	SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(ctx, 0);
	SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_alpn_select_cb(ctx, select_protocol, NULL);
	return ctx;
}

static bool files_changed(struct tls *tls)
{
	bool changed = false;

	for (int i = 0; i < FILES; i++) {
		struct stat now, *seen = &tls->seen[i];

		/* A pipe can be read only once. */
		if (stat(tls->file[i], &now) || !S_ISREG(now.st_mode))
			now = (struct stat){ 0 };
		changed |= now.st_dev != seen->st_dev || now.st_ino != seen->st_ino ||
			   now.st_size != seen->st_size || now.st_ctim.tv_sec != seen->st_ctim.tv_sec ||
			   now.st_ctim.tv_nsec != seen->st_ctim.tv_nsec;
		*seen = now;
	}
	return changed;
}

/* A renewal replaces the files one by one, so they may not fit each other yet. */
static void reload(struct tls *tls)
{
	SSL_CTX *ctx = load(tls->file[CERT], tls->file[KEY], tls->file[CLIENT_CA]);

	if (!ctx) {
		report_error("the previous TLS files stay in use until the files change again");
		return;
	}
	SSL_CTX_free(tls->ctx);
	tls->ctx = ctx;
	tls->invalid_logged = false;
	report_error("the TLS files have changed; new connections get %s",
		     describe(SSL_CTX_get0_certificate(ctx)));
}

void tls_refresh(struct tls *tls)
{
	const X509 *cert;
	bool expired, invalid;

	if (files_changed(tls))
		reload(tls);
	cert = SSL_CTX_get0_certificate(tls->ctx);
	expired = X509_cmp_current_time(X509_get0_notAfter(cert)) < 0;
	invalid = expired || X509_cmp_current_time(X509_get0_notBefore(cert)) > 0;
	if (invalid && !tls->invalid_logged)
		report_error("%s: the gateway's certificate %s, so clients will refuse it: %s",
			     tls->file[CERT], expired ? "has expired" : "is not valid yet", describe(cert));
	tls->invalid_logged = invalid;
}

struct tls *tls_open(const char *cert, const char *key, const char *client_ca,
		     const struct values *names)
{
	static struct tls tls;

	tls = (struct tls){ .file = { cert, key, client_ca }, .names = names };
	files_changed(&tls);
	tls.ctx = load(cert, key, client_ca);
	return tls.ctx ? &tls : NULL;
}

void tls_close(struct tls *tls)
{
	if (tls)
		SSL_CTX_free(tls->ctx);
}

u64 tls_expiry(const struct tls *tls)
{
	struct tm tm = time_of(X509_get0_notAfter(SSL_CTX_get0_certificate(tls->ctx)));

	return timegm(&tm);
}

/* ---- connections ----------------------------------------------------------------- */

bool tls_accept(struct conn *c)
{
	tls_refresh(c->g->tls);
	c->ssl = SSL_new(c->g->tls->ctx);
	if (!c->ssl || !SSL_set_fd(c->ssl, c->fd) || !SSL_set_app_data(c->ssl, c))
		return false;
	SSL_set_accept_state(c->ssl);
	return true;
}

static void log_handshake(struct conn *c)
{
	const unsigned long err = ERR_peek_error();
	const char *text = ERR_reason_error_string(err) ?: "unknown error";
	const int reason = ERR_GET_LIB(err) == ERR_LIB_SSL ? ERR_GET_REASON(err) : 0;

	/* verify() has said why. A probe of the port, which sends nothing, is no news. */
	if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED || !BIO_number_read(SSL_get_rbio(c->ssl)))
		return;
	if (reason == SSL_R_HTTP_REQUEST || reason == SSL_R_WRONG_VERSION_NUMBER)
		text = "the client does not use TLS; its URL must begin with https://";
	if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
		text = "the client has sent no certificate";
	if (reason >= SSL_AD_REASON_OFFSET || reason == SSL_R_UNEXPECTED_EOF_WHILE_READING)
		peer_log(&c->peer, "the client has ended TLS before any request (%s); it may not accept the gateway's certificate: %s",
			 text, describe(SSL_get_certificate(c->ssl)));
	else
		peer_log(&c->peer, "the TLS handshake has failed: %s", text);
}

static ssize_t io_result(struct conn *c, int ret)
{
	const int err = SSL_get_error(c->ssl, ret);

	if (ret > 0)
		return ret;
	if (err == SSL_ERROR_SSL && !c->protocol) {
		c->g->handshakes_failed++;
		log_handshake(c);
	}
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
