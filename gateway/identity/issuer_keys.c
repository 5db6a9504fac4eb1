/*
 * A short list, the last used entry first; when it is full, the last one goes. While one task
 * fetches the keys of an issuer, others that need them wait for it.
 */
#include "gateway/identity/issuer_keys.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "gateway/identity/issuer_description.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/fetch.h"

constexpr int ISSUERS_MAX = 64;
constexpr long long STALE_MS = 24 * 3600 * 1000LL;
constexpr int FETCHES = 2; /* for one token, at most */
constexpr long FETCH_WAIT_MS = 4 * FETCH_TIMEOUT_MS;

struct queued {
	struct waiter waiter;
	LIST_ENTRY(queued) link;
};

struct entry {
	int64_t id; /* of the issuer */
	int64_t version;
	struct jwks *set; /* NULL: none yet */
	int64_t fetched_ms;
	int64_t tried_ms; /* 0: never */
	bool busy;	  /* some task fetches */
	unsigned users;	  /* tasks that hold it */
	LIST_HEAD(, queued) waiting;
	TAILQ_ENTRY(entry) link;
};

struct issuer_keys {
	TAILQ_HEAD(entry_list, entry) entries; /* the last used first */
	unsigned count;
};

struct issuer_keys *issuer_keys_new(void)
{
	struct issuer_keys *k = xcalloc(1, sizeof(*k));

	TAILQ_INIT(&k->entries);
	return k;
}

static void drop(struct issuer_keys *k, struct entry *e)
{
	TAILQ_REMOVE(&k->entries, e, link);
	jwks_free(e->set);
	free(e);
	k->count--;
}

void issuer_keys_free(struct issuer_keys *k)
{
	struct entry *e;

	if (k == NULL)
		return;
	while ((e = TAILQ_FIRST(&k->entries)) != NULL)
		drop(k, e);
	free(k);
}

/* Frees the last entry that no task uses. */
static void make_room(struct issuer_keys *k)
{
	struct entry *e;

	TAILQ_FOREACH_REVERSE(e, &k->entries, entry_list, link) {
		if (k->count < ISSUERS_MAX)
			return;
		if (e->users == 0) {
			drop(k, e);
			return;
		}
	}
}

static struct entry *entry_for(struct issuer_keys *k, const struct issuer *i)
{
	struct entry *e;

	TAILQ_FOREACH(e, &k->entries, link) {
		if (e->id == i->id)
			break;
	}
	if (e == NULL) {
		make_room(k);
		e = xcalloc(1, sizeof(*e));
		e->id = i->id;
		LIST_INIT(&e->waiting);
		k->count++;
	} else {
		TAILQ_REMOVE(&k->entries, e, link);
	}
	TAILQ_INSERT_HEAD(&k->entries, e, link);
	if (e->version != i->version) {
		jwks_free(e->set);
		e->set = NULL;
		e->tried_ms = 0;
		e->version = i->version;
	}
	return e;
}

/* The address of the keys, from the issuer's metadata. */
static int await_keys_url(struct worker *w, struct arena *a, const struct issuer *i,
			  const char **out, const char **why)
{
	json_t *json;
	int rc = await_issuer_description(w, a, i, &json, why);

	if (rc < 0)
		return rc;
	*out = strict_json_text(json, "jwks_uri");
	if (*out != NULL)
		return 0;
	*why = "the discovery document has no jwks_uri";
	log_warn("OIDC discovery document has no jwks_uri", "issuer=\"%s\"", i->url);
	return ERR_UNAVAILABLE;
}

static int await_keys_text(struct worker *w, struct arena *a, const struct issuer *i,
			   struct slice *out, const char **why)
{
	const char *url = i->jwks_url;
	int rc;

	if (*i->jwks != '\0') {
		*out = (struct slice){i->jwks, strlen(i->jwks)};
		return 0;
	}
	if (*url == '\0') {
		rc = await_keys_url(w, a, i, &url, why);
		if (rc < 0)
			return rc;
	}
	return await_fetch(w->outgoing, a, url, JWKS_TEXT_MAX, out, why);
}

int await_issuer_keys_fetch(struct worker *w, struct arena *a, const struct issuer *i,
			    struct jwks **out, const char **why)
{
	struct slice text;
	int rc = await_keys_text(w, a, i, &text, why);

	if (rc < 0 || jwks_parse(a, text.data, text.len, out, why) >= 0)
		return rc;
	log_warn("cannot use the issuer's key set", "issuer=\"%s\" why=\"%s\"", i->url, *why);
	*why = arena_printf(a, "invalid key set: %s", *why);
	return ERR_UNAVAILABLE;
}

static void wake_all(struct entry *e)
{
	struct queued *q;

	while ((q = LIST_FIRST(&e->waiting)) != NULL) {
		LIST_REMOVE(q, link);
		waiter_done(&q->waiter, 0);
	}
}

/* Only one task at a time does this for an entry. */
static int await_load(struct worker *w, const struct issuer *i, struct entry *e)
{
	struct arena *a = arena_new();
	const char *why = "";
	struct jwks *set = NULL;
	int rc;

	e->busy = true;
	e->tried_ms = clock_now_ms();
	rc = await_issuer_keys_fetch(w, a, i, &set, &why);
	arena_free(a);
	if (rc == 0 && e->version == i->version) {
		jwks_free(e->set);
		e->set = set;
		e->fetched_ms = clock_now_ms();
	} else if (rc == 0) {
		jwks_free(set); /* the issuer was changed meanwhile */
	}
	e->busy = false;
	wake_all(e);
	return rc;
}

/* Waits until the other task has fetched the keys. */
static int await_other(struct entry *e)
{
	struct queued q;
	int rc;

	waiter_init(&q.waiter);
	LIST_INSERT_HEAD(&e->waiting, &q, link);
	rc = task_wait(&q.waiter, "an issuer's keys", FETCH_WAIT_MS);
	if (!q.waiter.done)
		LIST_REMOVE(&q, link);
	return rc == -ETIMEDOUT ? ERR_UNAVAILABLE : rc;
}

/* Are there keys, and are they new enough? */
static bool fresh(const struct worker *w, const struct issuer *i, const struct entry *e)
{
	return e->set != NULL && (*i->jwks != '\0' || clock_now_ms() - e->fetched_ms <
							      w->set->gateway_issuer_keys_life);
}

/* Was the last fetch less than gateway.issuer_keys_pause ago? */
static bool pausing(const struct worker *w, const struct entry *e)
{
	return e->tried_ms != 0 &&
	       clock_now_ms() - e->tried_ms < w->set->gateway_issuer_keys_pause;
}

static int await_signed(struct worker *w, const struct issuer *i, const struct jwt *t,
			struct entry *e)
{
	int rc = ERR_NOT_FOUND;

	for (int n = 0; n < FETCHES; n++) {
		if (fresh(w, i, e))
			rc = jwks_verify(e->set, t);
		if (rc != ERR_NOT_FOUND || (e->set != NULL && *i->jwks != '\0'))
			return rc;
		if (e->busy)
			rc = await_other(e);
		else if (pausing(w, e))
			break;
		else
			rc = await_load(w, i, e);
		if (rc == -ECANCELED)
			return rc;
		rc = ERR_NOT_FOUND;
	}
	if (e->set == NULL || clock_now_ms() - e->fetched_ms > STALE_MS)
		return ERR_UNAVAILABLE;
	return jwks_verify(e->set, t);
}

int await_issuer_signed(struct worker *w, const struct issuer *i, const struct jwt *t,
			const char **why)
{
	struct entry *e = entry_for(w->issuer_keys, i);
	int rc;

	e->users++;
	rc = await_signed(w, i, t, e);
	e->users--;
	*why = rc == ERR_NOT_FOUND ? "the token's signing key is not in the issuer's key set"
				   : "the token's signature is invalid";
	return rc;
}
