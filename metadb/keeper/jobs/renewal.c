/*
 * Renews sign-ins with refresh tokens, so that a user whom the identity provider has disabled
 * loses access. Each claimed renewal gets a task. An issuer has at most PER_ISSUER of them, so
 * a slow one delays only its own users. After a failure the slot stays occupied for a while,
 * which limits the request rate at a provider that is down or responds with 429.
 *
 * A stopping keeper does not cancel these tasks: the provider may already have rotated the
 * token, and the new one must reach the database.
 */
#include <string.h>
#include <time.h>

#include "metadb/credentials/renewals.h"
#include "metadb/keeper/jobs/job.h"
#include "metadb/secrets/secrets.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/groups.h"
#include "proto/oidc/jwt.h"
#include "proto/oidc/token_endpoint.h"

constexpr int SLOTS = 256;
constexpr int PER_ISSUER = 32;
constexpr int TIMEOUT_MS = 10000;
constexpr int FAILURE_PAUSE_MS = 5000;
constexpr int STORE_MS = 90000; /* less than the claim, which lasts two minutes */
constexpr int BUSY_POLL_MS = 100;

struct slot {
	struct job *job;
	struct keeper *keeper;
	struct arena *arena; /* NULL: no task is running */
	struct renewal renewal;
	int64_t paused_until_ms;
};

/*
 * The ID token came directly from the token endpoint, so TLS authenticates it and its signature
 * need not be checked (OpenID Connect Core, 3.1.3.7 and 12.2). Entra ID documents it as
 * unsigned.
 */
static void check_id_token(struct arena *a, const struct renewal *r, const char *text,
			   struct renewal_result *out)
{
	struct jwt_expected expected = {r->issuer_url, r->client_id, (int64_t)time(NULL)};
	struct jwt token;

	if (jwt_parse_claims(a, text, strlen(text), &token, &out->detail) < 0 ||
	    jwt_judge(&token, &expected, &out->detail) < 0) {
		out->outcome = RENEWAL_FAILED;
	} else if (strcmp(strict_json_text(token.claims, "sub"), r->subject) != 0) {
		out->outcome = RENEWAL_REFUSED;
		out->detail = "subject_changed";
	} else {
		struct oidc_groups groups = oidc_groups_read(a, token.claims, r->groups_claim);

		out->groups = groups.known ? groups.names : NULL;
		out->group_count = groups.count;
	}
}

/*
 * Okta and Entra ID document an ID token, and thus groups, only for a request that names the
 * scope openid. A provider rejects scopes that this user has not granted, possibly with the
 * same error as for a disabled user, so only a request without scopes can end a sign-in.
 */
static int await_refresh(const struct slot *s, const struct token_endpoint *endpoint,
			 const char *token, struct endpoint_response *out)
{
	struct arena *a = s->arena;
	const char *grant = arena_printf(a, "grant_type=refresh_token&refresh_token=%s",
					 uri_escape(a, token, ""));
	const char *scoped =
		arena_printf(a, "%s&scope=%s", grant, uri_escape(a, s->renewal.scopes, ""));
	int rc = await_token_endpoint(s->keeper->outgoing, a, endpoint, scoped, out);

	if (rc == 0 && (out->status == 400 || endpoint_refused_grant(out)))
		rc = await_token_endpoint(s->keeper->outgoing, a, endpoint, grant, out);
	return rc;
}

static struct renewal_result await_renew(const struct slot *s)
{
	struct renewal_result result = {.outcome = RENEWAL_FAILED};
	const struct renewal *r = &s->renewal;
	struct token_endpoint endpoint = {r->token_url, r->client_id, r->client_secret,
					  r->secret_in_form, TIMEOUT_MS};
	const char *token = r->refresh_token;
	struct endpoint_response response;
	struct arena *a = s->arena;

	if (*token == '\0')
		return (struct renewal_result){.outcome = RENEWAL_SKIPPED};
	if (secret_decrypt(a, SECRET_REFRESH_TOKEN, &token) < 0 ||
	    secret_decrypt(a, SECRET_CLIENT_SECRET, &endpoint.client_secret) < 0) {
		result.detail = "the keeper cannot decrypt the refresh token or client secret";
		return result;
	}
	if (await_refresh(s, &endpoint, token, &response) < 0) {
		result.detail = "the provider is unreachable or reports a server error";
	} else if (endpoint_refused_grant(&response)) {
		result.outcome = RENEWAL_REFUSED;
		result.detail = response.error;
	} else if (!response.granted) {
		result.detail = arena_printf(
			a, "the provider responded with status %d%s%s", response.status,
			*response.error != '\0' ? ", " : "", response.error);
	} else {
		result.outcome = RENEWAL_RENEWED;
		result.refresh_token = response.refresh_token;
		result.expires_in = response.refresh_expires_in;
		if (response.id_token != NULL)
			check_id_token(a, r, response.id_token, &result);
	}
	return result;
}

static void TASK_ENTRY renewal_task(void *arg)
{
	struct slot *s = arg;
	int64_t deadline = clock_now_ms() + STORE_MS;
	struct renewal_result result = await_renew(s);
	int rc;

	/* A rotated token exists only here, so it must outlast a database failover. */
	do
		rc = await_renewal_finish(s->keeper->db, s->arena, s->renewal.id, &result);
	while (rc < 0 && !s->keeper->stopping && clock_now_ms() < deadline &&
	       await_sleep(1000) == 0);
	job_record_failure(s->job, rc);
	if (rc < 0)
		log_warn("cannot store the result of a sign-in renewal",
			 "issuer=\"%s\" err=\"%s\"", s->renewal.issuer_url, err_text(rc));
	if (result.outcome == RENEWAL_FAILED)
		s->paused_until_ms = clock_now_ms() + FAILURE_PAUSE_MS;
	arena_free(s->arena);
	s->arena = NULL;
}

static bool is_busy(const struct slot *s)
{
	return s->arena != NULL || s->paused_until_ms > clock_now_ms();
}

static void start(struct job *job, struct slot *s, const struct renewal *r)
{
	const char **texts[] = {&s->renewal.refresh_token, &s->renewal.subject,
				&s->renewal.token_url,	   &s->renewal.issuer_url,
				&s->renewal.client_id,	   &s->renewal.client_secret,
				&s->renewal.groups_claim,  &s->renewal.scopes};

	*s = (struct slot){
		.job = job, .keeper = job->keeper, .arena = arena_new(), .renewal = *r};
	for (size_t i = 0; i < countof(texts); i++)
		*texts[i] = arena_strdup(s->arena, *texts[i]);
	if (task_spawn(s->keeper->loop, "sign-in renewal", NULL, renewal_task, s) == NULL) {
		arena_free(s->arena); /* it is retried when the claim expires */
		s->arena = NULL;
	}
}

int await_renewal_job(struct job *job)
{
	struct slot *slots = job_state(job, SLOTS * sizeof(*slots)), *next = slots;
	struct renewal *claimed;
	int64_t busy[SLOTS];
	size_t busy_count = 0;
	struct arena *a;
	int count;

	for (int i = 0; i < SLOTS; i++)
		if (is_busy(&slots[i]))
			busy[busy_count++] = slots[i].renewal.issuer_id;
	if (!await_job_has_work(job, WORK_RENEWALS))
		return 0;
	if (busy_count > 0)
		job->delay_ms = BUSY_POLL_MS;
	a = arena_new();
	count = await_renewals_claim(job->keeper->db, a, busy, busy_count, PER_ISSUER,
				     (int32_t)(SLOTS - busy_count), &claimed);
	for (int i = 0; i < count; i++) {
		while (is_busy(next))
			next++;
		start(job, next, &claimed[i]);
	}
	arena_free(a);
	return count;
}
