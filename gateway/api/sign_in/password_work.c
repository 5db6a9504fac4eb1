/*
 * Verifies and hashes passwords on the worker's hashing thread, within the limits described in
 * password_work.h.
 */
#include "gateway/api/sign_in/password_work.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/session.h"
#include "gateway/net/client_net.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/sign_in_policy.h"
#include "proto/async/thread_pool.h"

constexpr int SLOTS = 32; /* requests that a worker queues for its hashing thread */
constexpr int SLOTS_PER_CLIENT = 8;

/* The client of each occupied slot; worker->hashing counts them. */
static const struct request_client *slots[SLOTS];

struct hash_job {
	const char *password;
	const char *secret; /* to compare with; may be NULL */
	char *out;	    /* if set, receives a new hash instead */
	const char *login;  /* if set, a password that is guessable for it is not hashed */
	const char *email;  /* of that login, or "" */
	bool ok, guessable;
};

/* An IPv4 address, or an IPv6 /48: one site usually controls that many addresses. */
static bool same_site(const struct client_net *a, const struct client_net *b)
{
	return a->word[0] >> 16 == b->word[0] >> 16 && a->word[1] == b->word[1];
}

static unsigned slots_held(const struct worker *w, const struct client_net *net)
{
	unsigned held = 0;

	for (unsigned i = 0; i < w->hashing; i++)
		held += same_site(&slots[i]->net[0], net) || same_site(&slots[i]->net[1], net);
	return held;
}

static int slot_acquire(struct request *rq)
{
	struct worker *w = rq->worker;
	bool over_share = slots_held(w, &rq->client.net[0]) >= SLOTS_PER_CLIENT ||
			  slots_held(w, &rq->client.net[1]) >= SLOTS_PER_CLIENT;

	if (!over_share && w->hashing < SLOTS) {
		slots[w->hashing++] = &rq->client;
		return 0;
	}
	reply_header(rq, "Retry-After", "5");
	if (over_share)
		return reply_api_error(
			rq, 429,
			"[busy] Too many concurrent password checks from this address");
	request_excuse(rq);
	return reply_api_error(rq, 503,
			       "[busy] Too many concurrent password checks; try again");
}

static void slot_release(struct request *rq)
{
	unsigned i = 0;

	while (slots[i] != &rq->client)
		i++;
	slots[i] = slots[--rq->worker->hashing];
}

static void hash_job_run(void *arg)
{
	struct hash_job *job = arg;

	job->guessable =
		job->login != NULL && password_guessable(job->password, job->login, job->email);
	if (job->guessable)
		return;
	job->ok = job->out != NULL ? password_hash(job->password, job->out)
				   : password_matches(job->password, job->secret);
}

static int await_hash_job(struct worker *w, struct hash_job *job)
{
	if (w->hashers == NULL)
		return ERR_UNAVAILABLE;
	await_work(w->hashers, "a password hash", hash_job_run, job);
	return 0;
}

/* Returns 0, the seconds to wait after too many failed attempts, or an error. */
static int await_check_attempt(struct request *rq, const char *address,
			       struct password_attempt *at)
{
	struct metadb *db = rq->worker->metadb;
	const char *counter =
		at->signed_in ? arena_printf(rq->arena, "%s signed in", at->login) : at->login;
	struct hash_job job = {.password = at->password};
	int rc = await_sign_in_try(db, counter, address);

	if (rc != 0)
		return rc;
	rc = await_password_find(db, rq->arena, at->login, &at->row);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	job.secret = at->row.secret;
	rc = await_hash_job(rq->worker, &job);
	at->correct = job.ok && !at->row.suspended;
	at->suspended = job.ok && at->row.suspended;
	/* A sign-in gets its refund in the transaction that opens the session. */
	return at->correct && at->signed_in ? await_sign_in_try_refund(db, counter, address)
					    : rc;
}

int await_password_verify(struct request *rq, struct password_attempt *attempt)
{
	const char *address = session_wanted(rq).address;
	int rc, status;

	if (strlen(attempt->password) > PASSWORD_MAX)
		return 0;
	/* The slot comes first, so that a request refused for load costs no attempt. */
	status = slot_acquire(rq);
	if (status != 0)
		return status;
	rc = await_check_attempt(rq, address, attempt);
	slot_release(rq);
	if (rc <= 0)
		return rc == 0 ? 0 : reply_failure(rq, rc, "checking a password");
	return password_refuse_throttled(rq, rc);
}

int await_refuse_password(struct request *rq, const char *message)
{
	struct actor who = auth_actor(rq);

	await_password_failed(rq->worker->metadb, &who, rq->caller->login);
	if (await_password_allowed(rq->worker->metadb, rq->caller->account_id) != 0)
		return reply_api_error(rq, 403, "%s", reply_constant(rq, message));
	return reply_api_error(rq, 403,
			       "[emergency_accounts_only] The password was not accepted. "
			       "Only emergency accounts can use a local password; use your "
			       "identity provider");
}

int password_refuse_throttled(struct request *rq, int seconds)
{
	reply_header(rq, "Retry-After", "%d", seconds);
	return reply_api_error(
		rq, 429,
		"[too_many_attempts] Too many failed password attempts; try again later");
}

int await_password_new(struct request *rq, const json_t *body, const char *resource,
		       const char *login, const char *email, char secret[PASSWORD_SECRET_MAX])
{
	struct hash_job job = {.out = secret, .email = email ?: ""};
	int rc, status = 0;

	job.password = api_json_text(rq, body, resource, "password", true, &status);
	if (status != 0)
		return status;
	if (strlen(job.password) < PASSWORD_MIN || strlen(job.password) > PASSWORD_MAX)
		return api_json_wrong(
			rq, resource, "password",
			"[password_length minimum maximum] must be %d to %d bytes long",
			PASSWORD_MIN, PASSWORD_MAX);
	rc = json_is_true(json_object_get(body, "require_strong"))
		     ? 1
		     : await_strong_passwords_required(rq->worker->metadb);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the sign-in policy");
	job.login = rc > 0 ? login : NULL;
	status = slot_acquire(rq);
	if (status != 0)
		return status;
	rc = await_hash_job(rq->worker, &job);
	slot_release(rq);
	if (job.guessable)
		return api_json_wrong(
			rq, resource, "password",
			"[password_guessable minimum] is too easy to guess: use at least %d "
			"characters, such as several unrelated words, and avoid the username, "
			"the email address, common passwords, sequences and repetitions",
			PASSWORD_MIN);
	return rc == 0 && job.ok ? 0 : reply_failure(rq, ERR_UNAVAILABLE, "hashing a password");
}
