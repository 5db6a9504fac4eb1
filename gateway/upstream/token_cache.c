/*
 * The worker's cache of Authorization values. It evicts the least recently used entry. While
 * one task requests a credential, other tasks that need it wait for the result, including a
 * failure.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/upstream/call.h"

constexpr int ENTRIES_MAX = 256;
constexpr int FETCH_WAIT_MS = 120000;
constexpr int RENEW_EARLY_MS = 30000;

struct follower {
	struct call *call;
	const char **value;
	struct waiter waiter;
	LIST_ENTRY(follower) link;
};

struct entry {
	int64_t remote_id, version;
	char *key;
	char *value; /* NULL while it is being requested */
	int64_t fetched_us, renew_ms;
	LIST_HEAD(, follower) followers;
	TAILQ_ENTRY(entry) link;
};

static TAILQ_HEAD(, entry) entries = TAILQ_HEAD_INITIALIZER(entries); /* oldest first */
static unsigned entry_count;

static void entry_free(struct entry *e)
{
	TAILQ_REMOVE(&entries, e, link);
	entry_count--;
	if (e->value != NULL)
		explicit_bzero(e->value, strlen(e->value));
	free(e->value);
	free(e->key);
	free(e);
}

static struct entry *entry_new(const struct remote *remote, const char *key)
{
	struct entry *e;

	TAILQ_FOREACH(e, &entries, link)
		if (e->value != NULL)
			break;
	if (e != NULL && entry_count >= ENTRIES_MAX)
		entry_free(e);
	e = xcalloc(1, sizeof(*e));
	e->remote_id = remote->id;
	e->version = remote->version;
	e->key = xstrdup(key);
	TAILQ_INSERT_TAIL(&entries, e, link);
	entry_count++;
	return e;
}

/* Returns a usable or pending entry, or NULL. */
static struct entry *entry_find(const struct call *c, const char *key)
{
	struct entry *e;

	TAILQ_FOREACH(e, &entries, link)
		if (e->remote_id == c->remote->id && e->version == c->remote->version &&
		    strcmp(e->key, key) == 0)
			break;
	if (e == NULL || e->value == NULL)
		return e;
	if (clock_now_ms() >= e->renew_ms || (c->test && e->fetched_us < c->started_us)) {
		entry_free(e);
		return NULL;
	}
	TAILQ_REMOVE(&entries, e, link);
	TAILQ_INSERT_TAIL(&entries, e, link);
	return e;
}

/* If the requesting task was canceled, its followers get -EAGAIN and one of them takes over. */
static void wake_followers(struct entry *e, const struct call *c, int rc)
{
	struct follower *f;

	while ((f = LIST_FIRST(&e->followers)) != NULL) {
		struct call *other = f->call;

		LIST_REMOVE(f, link);
		if (rc == 0) {
			*f->value = arena_strdup(other->arena, e->value);
		} else if (rc != -ECANCELED) {
			other->response = c->response;
			other->response.message =
				arena_strdup(other->arena, c->response.message);
			other->failure = FAILURE_NONE;
		}
		f->call = NULL;
		waiter_done(&f->waiter, rc == -ECANCELED ? -EAGAIN : rc);
	}
}

static int await_pending(struct call *c, struct entry *e, const char **value)
{
	struct follower f = {.call = c, .value = value};
	int rc;

	waiter_init(&f.waiter);
	LIST_INSERT_HEAD(&e->followers, &f, link);
	rc = task_wait(&f.waiter, "a token of another registry", FETCH_WAIT_MS);
	if (f.call != NULL)
		LIST_REMOVE(&f, link);
	if (rc == -ETIMEDOUT)
		return call_fail(c, REMOTE_UNREACHABLE, FAILURE_NONE,
				 call_message(c, "did not issue a token in time"));
	return rc;
}

int await_cached_credential(struct call *c, const char *key, credential_fn *await_fetch,
			    const char **value)
{
	int64_t lifetime = 0, requested_ms;
	struct entry *e;
	int rc;

	while ((e = entry_find(c, key)) != NULL) {
		c->cached = e->value != NULL && e->fetched_us < c->started_us;
		if (e->value != NULL) {
			*value = arena_strdup(c->arena, e->value);
			return 0;
		}
		rc = await_pending(c, e, value);
		if (rc != -EAGAIN)
			return rc;
	}
	e = entry_new(c->remote, key);
	requested_ms = clock_now_ms();
	rc = await_fetch(c, value, &lifetime);
	c->cached = false;
	if (rc == 0) {
		e->value = xstrdup(*value);
		e->fetched_us = clock_now_us();
		e->renew_ms =
			requested_ms + lifetime * 1000 - MIN(lifetime * 200, RENEW_EARLY_MS);
	}
	wake_followers(e, c, rc);
	if (rc < 0)
		entry_free(e);
	return rc;
}

void token_cache_forget(const struct call *c, const char *value)
{
	struct entry *e, *next;

	for (e = TAILQ_FIRST(&entries); e != NULL && value != NULL; e = next) {
		next = TAILQ_NEXT(e, link);
		if (e->remote_id == c->remote->id && e->value && strcmp(e->value, value) == 0)
			entry_free(e);
	}
}

void token_cache_forget_remote(int64_t remote_id)
{
	struct entry *e, *next;

	for (e = TAILQ_FIRST(&entries); e != NULL; e = next) {
		next = TAILQ_NEXT(e, link);
		if (e->remote_id == remote_id && e->value != NULL)
			entry_free(e);
	}
}

void token_cache_clear(void)
{
	while (!TAILQ_EMPTY(&entries))
		entry_free(TAILQ_FIRST(&entries));
}
