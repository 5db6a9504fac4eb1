/*
 * After a quiet period, a use is written at once, so that other workers need not repeat it.
 * Further IDs collect for a second. The statement skips locked rows and commits asynchronously,
 * so it waits neither for another gateway nor for a disk or standby.
 */
#include "metadb/credentials/token_last_used.h"

#include <stdlib.h>
#include <string.h>

constexpr int IDS_MAX = 512;
constexpr int PAUSE_MS = 1000;

struct token_last_used {
	struct deferred start;
	struct timer pause;
	bool busy; /* from the start of a statement to the end of the pause after it */
	struct pg_job *job;
	struct arena *arena; /* of the statement in flight, else NULL */
	struct pg_stmt stmt;
	size_t count;
	int64_t id[IDS_MAX];
};

/* The end of a session (kind 5) moves along. */
static const char sql[] =
	"UPDATE token SET last_used_at = now(), expires_at = CASE WHEN kind = 5 "
	"THEN (SELECT least(s.ends_at, now() + s.idle) FROM session s "
	"WHERE s.token_id = token.id) ELSE expires_at END WHERE id IN ("
	"SELECT id FROM token WHERE id = ANY ($1) "
	"AND coalesce(last_used_at < now() - interval '1 hour', true) "
	"ORDER BY id FOR NO KEY UPDATE SKIP LOCKED) "
	"RETURNING set_config('synchronous_commit', 'off', true)";

static void on_start(void *arg)
{
	struct token_last_used *t = arg;

	t->busy = t->count > 0;
	if (!t->busy)
		return;
	t->arena = arena_new();
	pg_stmt_init(&t->stmt, t->arena, sql);
	pg_bind_int8s(&t->stmt, t->id, t->count);
	t->count = 0;
	pg_work_clear(&t->job->work);
	t->job->work.stmt = &t->stmt;
	t->job->work.count = 1;
	t->job->work.effect = PG_WRITE;
	pg_job_submit(t->job);
}

static void on_answer(struct pg_job *job)
{
	struct token_last_used *t = job->arg;

	/* If it failed, the next use of the token tries again. */
	arena_free(t->arena);
	t->arena = NULL;
	timer_start(&t->pause, PAUSE_MS);
}

struct token_last_used *token_last_used_new(struct loop *l, struct pg_pool *p)
{
	struct token_last_used *t = xcalloc(1, sizeof(*t));

	deferred_init(&t->start, l, on_start, t);
	timer_init(&t->pause, l, on_start, t);
	t->job = pg_job_new(p);
	t->job->done = on_answer;
	t->job->arg = t;
	return t;
}

void token_last_used_free(struct token_last_used *t)
{
	if (t == NULL)
		return;
	deferred_cancel(&t->start);
	timer_fini(&t->pause);
	pg_job_end(t->job);
	arena_free(t->arena);
	free(t);
}

void token_last_used_add(struct token_last_used *t, int64_t token_id)
{
	for (size_t i = 0; i < t->count; i++)
		if (t->id[i] == token_id)
			return;
	if (t->count == IDS_MAX)
		return;
	t->id[t->count++] = token_id;
	if (!t->busy)
		deferred_queue(&t->start);
}
