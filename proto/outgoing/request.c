/* Turns a request into a libcurl transfer, sends its body, and classifies libcurl's result. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "proto/outgoing/outgoing_private.h"
#include "proto/settings/settings.h"

constexpr int IDLE_MS = 30000;
constexpr long RECEIVE_BYTES = 64 * 1024L;
constexpr long SEND_BYTES = 256 * 1024L; /* libcurl sends one buffer per turn of the loop */
/* below the 60 s after which many load balancers drop one */
constexpr long CONNECTION_IDLE_S = 50L;
constexpr int PROXY_AUTH_STATUS = 407;

static int fail_refused(struct transfer *t)
{
	const char *what = t->pool->guard.own != NULL
				   ? "a private address or an address of the registry"
				   : "a private address";

	t->response.refused = t->refused;
	if (t->pool->guard.networks_only)
		return transfer_fail(
			t, OUTGOING_REFUSED,
			"%s is not in the setting %s, which lists the networks to which "
			"plain HTTP is allowed",
			t->refused, t->networks_setting);
	if (t->networks_setting == NULL)
		return transfer_fail(t, OUTGOING_REFUSED, "%s is %s", t->refused, what);
	return transfer_fail(t, OUTGOING_REFUSED,
			     "%s is %s; an operator can allow private networks with %s",
			     t->refused, what, t->networks_setting);
}

static enum outgoing_failure classify(CURLcode code)
{
	switch (code) {
	case CURLE_URL_MALFORMAT:
	case CURLE_BAD_FUNCTION_ARGUMENT:
		return OUTGOING_INVALID;
	case CURLE_COULDNT_RESOLVE_PROXY:
	case CURLE_COULDNT_RESOLVE_HOST:
	case CURLE_COULDNT_CONNECT:
	case CURLE_PROXY:
		return OUTGOING_UNREACHABLE;
	case CURLE_OPERATION_TIMEDOUT:
		return OUTGOING_TIMEOUT;
	case CURLE_SSL_CONNECT_ERROR:
	case CURLE_PEER_FAILED_VERIFICATION:
		return OUTGOING_TLS;
	default:
		return OUTGOING_BROKEN;
	}
}

void transfer_finish(struct transfer *t, CURLcode code)
{
	const char *text = t->error[0] != '\0' ? t->error : curl_easy_strerror(code);
	long tunnel = 0;

	curl_easy_getinfo(t->curl, CURLINFO_HTTP_CONNECTCODE, &tunnel);
	if (code == CURLE_OK && t->response.status != 0)
		transfer_end(t);
	else if (code == CURLE_OK)
		transfer_fail(t, OUTGOING_BROKEN, "the response headers are incomplete");
	else if (t->header_bytes > OUTGOING_HEADERS_MAX)
		transfer_fail(t, OUTGOING_TOO_LARGE, "the response headers exceed %d bytes",
			      OUTGOING_HEADERS_MAX);
	else if (code == CURLE_COULDNT_CONNECT && t->refused[0] != '\0' && !t->address_allowed)
		fail_refused(t);
	else if (tunnel >= 300)
		transfer_fail(t, OUTGOING_UNREACHABLE,
			      "the proxy %s responded to CONNECT with status %ld", t->proxy,
			      tunnel);
	else if (t->proxy != NULL)
		transfer_fail(t, classify(code), "%s (through the proxy %s)", text, t->proxy);
	else
		transfer_fail(t, classify(code), "%s", text);
}

static size_t on_send(char *data, size_t size, size_t count, void *transfer)
{
	struct transfer *t = transfer;
	size_t len = size * count < t->piece.len ? size * count : t->piece.len;

	if (t->source_closed)
		return CURL_READFUNC_ABORT;
	if (len == 0) {
		t->needs_piece = true;
		transfer_wake(t);
		return CURL_READFUNC_PAUSE;
	}
	memcpy(data, t->piece.data, len);
	t->piece.data += len;
	t->piece.len -= len;
	return len;
}

static void resume_sending(struct transfer *t)
{
	t->needs_piece = false;
	if (t->curl != NULL)
		curl_easy_pause(t->curl, t->paused ? CURLPAUSE_RECV : CURLPAUSE_CONT);
}

static int await_next_piece(struct transfer *t, const struct outgoing_source *source,
			    uint64_t *unsent)
{
	int rc = *unsent > 0 ? source->await_next(source->arg, &t->piece) : ERR_PROTOCOL;

	if (rc < 0) {
		transfer_fail(t, OUTGOING_ABORTED, "cannot read the request body: %s",
			      err_text(rc));
		return rc;
	}
	if (t->piece.len == 0 || t->piece.len > *unsent)
		return transfer_fail(t, OUTGOING_ABORTED,
				     "the request body does not have its declared length");
	*unsent -= t->piece.len;
	resume_sending(t);
	return 0;
}

static void add_header(struct transfer *t, const char *line)
{
	t->request_headers = curl_slist_append(t->request_headers, line);
	if (t->request_headers == NULL)
		fatal("out of memory");
}

static int set_headers(struct transfer *t, const struct outgoing_request *request)
{
	bool has_type = false;

	for (const char *const *line = request->headers; line != NULL && *line != NULL;
	     line++) {
		for (const char *c = *line; *c != '\0'; c++)
			if (iscntrl((unsigned char)*c) && *c != '\t')
				return transfer_fail(t, OUTGOING_INVALID,
						     "the header %.*s has a control character",
						     (int)strcspn(*line, ":\r\n"), *line);
		has_type = has_type || strncasecmp(*line, "Content-Type:", 13) == 0;
		add_header(t, *line);
	}
	/* These lines remove libcurl's defaults. Version 7.88 would sign them as headers. */
	if (request->aws_sigv4 == NULL) {
		add_header(t, "Expect:");
		if (!has_type)
			add_header(t, "Content-Type:");
	}
	curl_easy_setopt(t->curl, CURLOPT_HTTPHEADER, t->request_headers);
	return 0;
}

static void set_method_and_body(struct transfer *t, const struct outgoing_request *request)
{
	const char *method = request->method != NULL ? request->method : "GET";
	CURL *c = t->curl;

	if (strcmp(method, "HEAD") == 0) {
		curl_easy_setopt(c, CURLOPT_NOBODY, 1L);
	} else if (request->source.length > 0) {
		curl_easy_setopt(c, CURLOPT_UPLOAD, 1L);
		curl_easy_setopt(c, CURLOPT_INFILESIZE_LARGE,
				 (curl_off_t)request->source.length);
		if (request->source.length > SEND_BYTES)
			curl_easy_setopt(c, CURLOPT_UPLOAD_BUFFERSIZE, SEND_BYTES);
		curl_easy_setopt(c, CURLOPT_READFUNCTION, on_send);
		curl_easy_setopt(c, CURLOPT_READDATA, t);
	} else if (request->body.len > 0 || method[0] == 'P') { /* POST, PUT, PATCH */
		curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body.len);
		curl_easy_setopt(c, CURLOPT_POSTFIELDS,
				 arena_memdup(t->arena, request->body.data, request->body.len));
	}
	curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, method);
}

/* The credentials are passed separately, because libcurl's errors may quote the proxy's URL. */
static void set_proxy(struct transfer *t, const char *url)
{
	const char *at = url != NULL ? strrchr(url, '@') : NULL;

	t->proxy = url;
	if (at != NULL) {
		const char *login = strstr(url, "://");

		login = login != NULL && login < at ? login + 3 : url;
		curl_easy_setopt(t->curl, CURLOPT_PROXYUSERPWD,
				 arena_memdup(t->arena, login, (size_t)(at - login)));
		t->proxy = arena_printf(t->arena, "%.*s%s", (int)(login - url), url, at + 1);
	}
	/* Empty strings make libcurl ignore the environment. */
	curl_easy_setopt(t->curl, CURLOPT_PROXY, t->proxy != NULL ? t->proxy : "");
	curl_easy_setopt(t->curl, CURLOPT_NOPROXY, "");
	curl_easy_setopt(t->curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	if (t->proxy == NULL) {
		curl_easy_setopt(t->curl, CURLOPT_OPENSOCKETFUNCTION, guard_open_socket);
		curl_easy_setopt(t->curl, CURLOPT_OPENSOCKETDATA, t);
	}
}

static void set_options(struct transfer *t, const struct outgoing_request *request)
{
	CURL *c = t->curl;

	curl_easy_setopt(c, CURLOPT_URL, request->url);
	curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(c, CURLOPT_USERAGENT, "packhouse/" PACKHOUSE_VERSION);
	curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
	/* Otherwise ending a transfer blocks the loop until its DNS lookup returns. */
	curl_easy_setopt(c, CURLOPT_QUICK_EXIT, 1L);
	curl_easy_setopt(c, CURLOPT_MAXAGE_CONN, CONNECTION_IDLE_S);
	curl_easy_setopt(c, CURLOPT_FORBID_REUSE, (long)request->close_connection);
	curl_easy_setopt(c, CURLOPT_ERRORBUFFER, t->error);
	curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, transfer_on_header);
	curl_easy_setopt(c, CURLOPT_HEADERDATA, t);
	curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, transfer_on_body);
	curl_easy_setopt(c, CURLOPT_WRITEDATA, t);
	if (request->decompress) /* the small default buffer limits the expansion of a read */
		curl_easy_setopt(c, CURLOPT_ACCEPT_ENCODING, "gzip");
	else
		curl_easy_setopt(c, CURLOPT_BUFFERSIZE, RECEIVE_BYTES);
	if (request->user != NULL) {
		curl_easy_setopt(c, CURLOPT_USERNAME, request->user);
		curl_easy_setopt(c, CURLOPT_PASSWORD, request->password);
	}
	if (request->aws_sigv4 != NULL)
		curl_easy_setopt(c, CURLOPT_AWS_SIGV4, request->aws_sigv4);
	if (request->skip_verify) {
		curl_easy_setopt(c, CURLOPT_SSL_VERIFYPEER, 0L);
		curl_easy_setopt(c, CURLOPT_SSL_VERIFYHOST, 0L);
	}
	set_method_and_body(t, request);
}

static int join_pool(struct outgoing *o, struct transfer *t,
		     const struct outgoing_request *request, bool https)
{
	const char *path =
		request->ca_file != NULL ? request->ca_file : settings()->gateway_outgoing_ca;
	const char *why;
	int version = 0;

	if (https || proxy_uses_tls(t->proxy))
		version = trust_apply(o, t, path, request->extra_ca, &why);
	if (version < 0)
		return transfer_fail(
			t, OUTGOING_TLS, "%s%s: %s",
			request->ca_file != NULL ? "" : "gateway.outgoing_ca = ", path, why);
	if (pool_join(o, t, request, (unsigned)version) < 0)
		return transfer_fail(t, OUTGOING_INVALID,
				     "the list of allowed networks is invalid");
	return 0;
}

/* Removes the brackets of an IPv6 address and the trailing dot of a fully qualified name. */
static const char *bare_host(struct arena *a, const char *host)
{
	size_t len = strlen(host);

	if (host[0] == '[')
		return arena_memdup(a, host + 1, len - 2);
	return len > 0 && host[len - 1] == '.' ? arena_memdup(a, host, len - 1) : host;
}

static int await_start(struct outgoing *o, struct transfer *t,
		       const struct outgoing_request *request)
{
	int64_t connect_ms = request->connect_ms > 0 ? request->connect_ms : CONNECT_TIMEOUT_MS;
	struct outgoing_url url;
	const char *host;
	int rc;

	if (!outgoing_url_parse(t->arena, request->url, &url))
		return transfer_fail(t, OUTGOING_INVALID,
				     "the URL is not a valid http or https URL");
	host = bare_host(t->arena, url.host);
	set_options(t, request);
	set_proxy(t, proxy_select(request->proxy, url.https, host));
	curl_easy_setopt(t->curl, CURLOPT_CONNECTTIMEOUT_MS, (long)connect_ms);
	curl_easy_setopt(t->curl, CURLOPT_TIMEOUT_MS, (long)request->total_ms);
	rc = set_headers(t, request);
	if (rc == 0)
		rc = join_pool(o, t, request, url.https);
	if (rc == 0 && t->proxy != NULL &&
	    (request->proxy != OUTGOING_PROXY_TRUSTED ||
	     *settings()->gateway_outgoing_proxy != '\0'))
		rc = await_guard_host(t, host, connect_ms);
	if (rc == ERR_DENIED)
		return fail_refused(t);
	if (rc == -ECANCELED)
		return transfer_cancel(t);
	if (rc == 0)
		pool_start(t);
	return rc;
}

static void close_with_arena(void *response)
{
	outgoing_close(response);
}

int await_outgoing(struct outgoing *o, struct arena *a, const struct outgoing_request *request,
		   struct outgoing_response **out)
{
	struct transfer *t = arena_alloc(a, sizeof(*t));
	uint64_t unsent = request->source.length;
	int rc;

	t->response = (struct outgoing_response){.length = -1, .reason = ""};
	t->arena = a;
	t->networks_setting = request->networks_setting;
	t->decompress = request->decompress;
	t->uninterruptible = request->uninterruptible;
	assert(!t->uninterruptible || request->total_ms > 0);
	t->idle_ms = request->idle_ms > 0 ? request->idle_ms : IDLE_MS;
	t->curl = curl_easy_init();
	if (t->curl == NULL)
		fatal("cannot initialize libcurl");
	*out = &t->response;
	arena_defer(a, close_with_arena, t);
	rc = o != NULL ? await_start(o, t, request) : transfer_cancel(t);
	while (rc == 0 && t->response.status == 0 && t->pool != NULL)
		rc = t->needs_piece ? await_next_piece(t, &request->source, &unsent)
				    : await_transfer(t);
	/* The server may respond before it has the whole body. A paused transfer never ends. */
	t->source_closed = true;
	if (t->needs_piece)
		resume_sending(t);
	if (rc == 0 && t->proxy != NULL && t->response.status == PROXY_AUTH_STATUS) {
		t->response.status = 0;
		transfer_fail(t, OUTGOING_UNREACHABLE, "the proxy %s responded with status %d",
			      t->proxy, PROXY_AUTH_STATUS);
	}
	return rc == 0 && t->response.status == 0 ? t->result : rc;
}
