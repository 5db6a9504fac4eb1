/*
 * Sends the probe's requests. A round checks the public address and, unless that result counts,
 * the gateway's own listener. Whichever worker first sees that a round is due runs it, so a
 * frozen worker does not stop the probe.
 */
#include "gateway/probe/prober.h"

#include <limits.h>
#include <netdb.h>
#include <openssl/rand.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gateway/probe/serve.h"
#include "gateway/registry/handlers.h"
#include "gateway/request/route.h"
#include "gateway/request/worker.h"
#include "metadb/core/query.h"
#include "metadb/core/standby.h"
#include "proto/async/log_ratelimit.h"
#include "proto/async/task.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"
#include "proto/json/strict_json.h"
#include "proto/model/base64.h"
#include "proto/outgoing/outgoing.h"
#include "proto/problems/problems.h"

constexpr int FIRST_ROUND_MS = 3000;
constexpr int ROUND_MAX_MS = 120000; /* another worker takes over after this time */
constexpr int REQUEST_MS = 15000;
/* more than gateway.storage_timeout, whose error is more useful */
constexpr int STORAGE_MS = 30000;
constexpr int RESPONSE_MAX = 16384;
constexpr int ERROR_MAX = 300;
constexpr int RETRIES = 6; /* in one interval */

struct check {
	struct worker *worker;
	struct arena *arena;
	bool public;
	const char *target, *url;
	json_t *attempt;	  /* the row of self_probe_begin() */
	const char *step, *error; /* of a failure */
	struct outgoing_response *response;
	struct slice body;
};

static struct schedule {
	_Atomic int64_t due_ms;		  /* 0: no worker has started yet */
	_Atomic int64_t unrecorded_since; /* rounds have ended in an error since then, or 0 */
	_Atomic bool client_seen;	  /* at the public address */
} *shared;
static struct task *running;
static char listener_url[ADDRESS_TEXT_MAX + 16];

void prober_setup(void)
{
	shared = shared_memory_new(sizeof(*shared));
}

static bool fail(struct check *c, const char *step, const char *error)
{
	char line[ERROR_MAX];

	escape_line(line, sizeof(line), error, strlen(error));
	c->step = step;
	c->error = arena_strdup(c->arena, line);
	return false;
}

static json_t *body_json(const struct check *c)
{
	const char *why;
	json_t *json;

	if (loose_json_object(c->arena, c->body.data, c->body.len, 100, &json, &why) < 0)
		return NULL;
	return json;
}

static bool has_proof(const struct check *c)
{
	const char *proof = outgoing_header(c->response, PROBE_PROOF_HEADER);

	return proof != NULL && strcmp(proof, row_text(c->attempt, "proof")) == 0;
}

/* Fails with the response's status, and with its message if it is a registry's. */
static bool fail_with_status(struct check *c, const char *step)
{
	const json_t *first = json_array_get(json_object_get(body_json(c), "errors"), 0);
	const char *message = json_string_value(json_object_get(first, "message"));

	return fail(c, step,
		    arena_printf(c->arena, "HTTP status %d%s%s", c->response->status,
				 message != NULL ? ": " : "", message ?: ""));
}

/* Only a request with `authorization` has the credential. Returns false without a response. */
static bool await_request(struct check *c, const char *step, struct outgoing_request request,
			  const char *authorization)
{
	const char *headers[5] = {arena_printf(c->arena, PROBE_CHALLENGE_HEADER ": %s",
					       row_text(c->attempt, "challenge")),
				  "Content-Type: application/octet-stream"};

	if (authorization != NULL) {
		headers[2] = arena_printf(c->arena, "Authorization: %s", authorization);
		headers[3] = arena_printf(c->arena, PROBE_CREDENTIAL_HEADER ": %s",
					  row_text(c->attempt, "credential"));
	}
	request.url = arena_printf(c->arena, "%s%s", c->url, request.url);
	request.headers = headers;
	request.networks = OUTGOING_ANY_NETWORK;
	request.pool_name = row_text(c->attempt, "challenge");
	request.total_ms = peer_timeout_ms(request.total_ms ?: REQUEST_MS);
	/* The certificate need not name the listener. Its dates are a problem of their own. */
	request.skip_verify = !c->public;
	request.proxy = c->public ? OUTGOING_PROXY_TRUSTED : OUTGOING_PROXY_NONE;
	if (await_outgoing(c->worker->outgoing, c->arena, &request, &c->response) < 0) {
		if (c->response->failure == OUTGOING_TLS)
			step = "tls";
		else if (c->response->failure == OUTGOING_UNREACHABLE)
			step = "connect";
		return fail(c, step, c->response->reason);
	}
	/* libcurl accepts a common name instead, but clients that are written in Go do not. */
	if (c->public && c->response->lacks_alt_name && strncmp(c->url, "https:", 6) == 0)
		return fail(c, "tls",
			    "the certificate has no subjectAltName, which container clients "
			    "require");
	/* A large page is an unexpected response like any other. */
	if (await_outgoing_body(c->response, RESPONSE_MAX, &c->body) < 0 &&
	    c->response->failure != OUTGOING_TOO_LARGE)
		return fail(c, step, c->response->reason);
	return true;
}

static bool await_ping(struct check *c)
{
	if (!await_request(c, "ping", (struct outgoing_request){.url = "/v2/"}, NULL))
		return false;
	if (c->response->status != 200 && c->response->status != 401)
		return fail_with_status(c, "ping");
	if (!has_proof(c))
		return fail(c, "identity",
			    "the server that responded does not use this registry's database");
	if (c->response->status == 401 &&
	    strncmp(outgoing_header(c->response, "WWW-Authenticate") ?: "", "Bearer ", 7) != 0)
		return fail(c, "ping", "the response to /v2/ has no bearer challenge");
	return true;
}

/* Returns the value of Authorization for the following requests, or NULL after a failure. */
static const char *await_token(struct check *c, bool logs_in)
{
	const char *pair =
		arena_printf(c->arena, "_probe:%s", row_text(c->attempt, "credential"));
	const char *basic =
		arena_printf(c->arena, "Basic %s",
			     base64_encode(c->arena, BASE64_STANDARD, pair, strlen(pair)));
	const char *token;

	if (!await_request(c, "token", (struct outgoing_request){.url = "/token"},
			   logs_in ? basic : NULL))
		return NULL;
	token = json_string_value(json_object_get(body_json(c), "token"));
	if (c->response->status == 200 && token != NULL && (!logs_in || has_proof(c)))
		return arena_printf(c->arena, "Bearer %s", token);
	fail_with_status(c, "token");
	return NULL;
}

static bool await_get(struct check *c, const char *step, const char *reference,
		      const char *bearer)
{
	const char *path = arena_printf(c->arena, "/v2/_probe/%ss/%s", step, reference);

	return await_request(c, step, (struct outgoing_request){.url = path}, bearer) &&
	       ((c->response->status == 204 && has_proof(c)) || fail_with_status(c, step));
}

/* The paths differ in each check, so that a caching proxy must forward them. */
static bool await_pull(struct check *c, const char *bearer)
{
	const char *challenge = row_text(c->attempt, "challenge");
	struct digest d;

	digest_of(DIGEST_SHA256, challenge, strlen(challenge), &d);
	return await_get(c, "manifest", challenge, bearer) &&
	       await_get(c, "blob", digest_str(c->arena, &d), bearer);
}

static bool await_storage(struct check *c, const char *bearer)
{
	char bytes[PROBE_BYTES] = {};
	struct outgoing_request request = {.method = "POST",
					   .url = "/v2/_probe",
					   .body = {bytes, sizeof(bytes)},
					   .close_connection = true,
					   .total_ms = STORAGE_MS};
	int status;

	/* The digest selects the partition, so each check uses other disks. */
	RAND_bytes((unsigned char *)bytes, sizeof(bytes));
	if (!await_request(c, "storage", request, bearer))
		return false;
	status = c->response->status;
	if (status / 100 != 2 || !has_proof(c))
		return fail_with_status(c, status == 401 ? "token" : "storage");
	if (status != 204 &&
	    (c->body.len != sizeof(bytes) || memcmp(c->body.data, bytes, sizeof(bytes)) != 0))
		return fail(c, "storage", "the bytes that were read differ from those written");
	return true;
}

/* Returns 1 if the target's result counts, 0 if it does not, or an error of the database. */
static int await_check(struct check *c)
{
	struct worker *w = c->worker;
	int64_t interval_ms = w->set->gateway_probe_interval;
	const char *bearer;
	bool logs_in;
	int rc = await_db_object(
		w->metadb, c->arena,
		DB_WRITE("SELECT *, self_probe_can_log_in() AS logs_in "
			 "FROM self_probe_begin($1, $2, $3, $4 * interval '1 ms')",
			 c->target, c->public, w->set->site_name, interval_ms),
		&c->attempt);

	if (rc < 0 || *row_text(c->attempt, "challenge") == '\0')
		return rc < 0 ? rc : row_bool(c->attempt, "counts");
	logs_in = row_bool(c->attempt, "logs_in");
	if (await_ping(c) && (bearer = await_token(c, logs_in)) != NULL &&
	    (!logs_in || await_pull(c, bearer)))
		await_storage(c, bearer);
	rc = await_db_bool(
		w->metadb,
		DB_WRITE("SELECT self_probe_finish($1, $2, $3 * interval '1 ms', $4, $5)",
			 c->target, row_text(c->attempt, "challenge"), interval_ms, c->step,
			 c->error));
	if (rc == 1 && c->step != NULL) {
		static struct log_ratelimit pace;
		char quoted[2 * ERROR_MAX];
		unsigned held;

		if (log_ratelimit_allow(&pace, &held))
			log_warn("the probe failed", "url=%s step=%s why=%s held_back=%u",
				 c->url, c->step,
				 log_quote(quoted, sizeof(quoted), c->error, strlen(c->error)),
				 held);
	}
	return rc;
}

/* Returns 0 unless the check that counts has failed (1), or an error of the database. */
static int await_round(struct worker *w, struct arena *a)
{
	const char *url = w->set->gateway_probe_public_url ? w->set->gateway_public_url : "";
	struct check public = {.worker = w, .arena = a, .public = true};
	struct check own = {.worker = w, .arena = a, .url = listener_url};
	char host[HOST_NAME_MAX + 1] = "";
	int rc = 0;

	(void)gethostname(host, HOST_NAME_MAX);
	own.target = strcmp(host, w->set->gateway_name) == 0
			     ? host
			     : arena_printf(a, "%s on %s", w->set->gateway_name, host);
	if (*url != '\0') {
		size_t scheme = strcspn(url, "/") + 2;

		public.target = public.url =
			arena_memdup(a, url, scheme + strcspn(url + scheme, "/"));
		rc = await_check(&public);
		if (rc == 0 && shared->client_seen)
			rc = await_db_exec(w->metadb, DB_WRITE("SELECT self_probe_confirm($1)",
							       public.target));
	}
	if (rc == 0) {
		rc = await_check(&own);
		return rc < 0 ? rc : own.step != NULL;
	}
	if (rc == 1)
		rc = await_db_exec(w->metadb,
				   DB_WRITE("SELECT self_probe_discard($1)", own.target));
	return rc < 0 ? rc : public.step != NULL;
}

/* A probe that cannot run must not pass for one that finds nothing. */
static void report_error(struct worker *w, struct arena *a, int rc)
{
	int64_t interval_ms = w->set->gateway_probe_interval;
	struct standby_state standby;

	metadb_standby(w->metadb, &standby);
	if (rc >= 0 || standby.fallback || !metadb_up(w->metadb, NULL)) /* another problem */
		shared->unrecorded_since = 0;
	else if (shared->unrecorded_since == 0)
		shared->unrecorded_since = clock_now_ms();
	else if (clock_now_ms() - shared->unrecorded_since >= 2 * interval_ms)
		problem_set(PROBLEM_PROBE_FAILED,
			    arena_printf(a, "cannot run the probe: %s",
					 metadb_error_text(w->metadb, rc)));
}

static void TASK_ENTRY run_round(void *arg)
{
	struct worker *w = arg;
	struct arena *a = arena_new();
	int64_t began_ms = clock_now_ms(), interval_ms = w->set->gateway_probe_interval;
	int rc = await_round(w, a);

	if (rc != -ECANCELED)
		report_error(w, a, rc);
	shared->due_ms =
		rc == 0 ? began_ms + interval_ms : clock_now_ms() + interval_ms / RETRIES;
	arena_free(a);
	running = NULL;
}

/* A listener on all addresses is reached through the loopback address. */
static void describe_listener(const struct worker *w, int listener)
{
	struct sockaddr_storage bound = {};
	struct address own = {};
	char text[ADDRESS_TEXT_MAX];

	if (getsockname(listener, (struct sockaddr *)&bound, &(socklen_t){sizeof(bound)}) < 0 ||
	    getnameinfo((struct sockaddr *)&bound, sizeof(bound), own.host, sizeof(own.host),
			NULL, 0, NI_NUMERICHOST) != 0 ||
	    address_is_any(own.host))
		own = bound.ss_family == AF_INET6 ? (struct address){.host = "::1"}
						  : (struct address){.host = "127.0.0.1"};
	own.port = address_socket_port(&bound);
	snprintf(listener_url, sizeof(listener_url), "http%s://%s",
		 *w->set->gateway_tls_certificate != '\0' ? "s" : "", address_text(&own, text));
}

void prober_tick(struct worker *w, int listener)
{
	int64_t now = clock_now_ms(), due_ms = shared->due_ms;

	if (shared->unrecorded_since == 0)
		problem_set(PROBLEM_PROBE_FAILED, NULL);
	if (w->set->gateway_probe_interval == 0 || running != NULL || now < due_ms ||
	    !atomic_compare_exchange_strong(
		    &shared->due_ms, &due_ms,
		    now + (due_ms == 0 ? FIRST_ROUND_MS : ROUND_MAX_MS)) ||
	    due_ms == 0)
		return;
	describe_listener(w, listener);
	running = task_spawn(w->loop, "probe", NULL, run_round, w);
}

void prober_note_request(struct request *rq)
{
	const struct route *route = rq->match.route;

	/* Only for a token does a client follow gateway.public_url, including its scheme. */
	if (shared->client_seen || *rq->worker->set->gateway_public_url == '\0' ||
	    route == NULL ||
	    (route->handler != v2_token_get && route->handler != v2_token_post) ||
	    request_header(rq, PROBE_CHALLENGE_HEADER) != NULL ||
	    strcmp(request_host(rq), request_public_host(rq)) != 0)
		return;
	shared->client_seen = true;
	shared->due_ms = clock_now_ms();
}

void prober_stop(void)
{
	if (running != NULL)
		task_cancel(running);
}
