/* One task reads the audit log, another one takes messages that are due, each of which gets a
 * task and a thread until its receiver has answered: HOOK_TIMEOUT_MS at most. Slow receivers
 * occupy SLOW_MAX threads: the others go to those that answered soon last time. How many of
 * them an owner may have at once is decided where messages are claimed. */
#include "metadb/keeper/jobs/webhooks.h"

#include <curl/curl.h>
#include <stdlib.h>

#include "metadb/keeper/jobs/webhook_send.h"
#include "proto/async/task.h"
#include "proto/async/thread_pool.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

#define SENDERS	  48
#define SLOW_MAX  32
#define PAUSE_MS  2000
#define FORGET_MS 60000

/* A message on its way. */
struct sender {
	struct hooks *hooks;
	struct task *task; /* NULL: it is free */
	struct arena *arena;
	struct hook_message message;
	struct hook_answer answer;
};

struct hooks {
	struct loop *loop;
	struct metadb *db;
	struct thread_pool *threads;
	struct cidr_list allowed;
	int64_t forget_at; /* when old messages are looked for again */
	struct task *reading, *claiming;
	struct waiter *ended; /* claiming waits for the end of a sender */
	int busy, slow;	      /* senders */
	struct sender sender[SENDERS];
};

static void run(void *arg)
{
	struct sender *s = arg;

	hook_send(s->arena, &s->message, &s->hooks->allowed, settings()->gateway_outgoing_ca,
		  &s->answer);
}

static void note_trouble(int rc)
{ /* while PostgreSQL is away, other tasks say so */
	if (rc < 0 && rc != -ECANCELED && rc != ERR_UNAVAILABLE)
		log_warn("webhooks have to wait", "err=\"%s\"", err_text(rc));
}

static void sender_end(struct sender *s)
{
	struct hooks *h = s->hooks;

	h->busy--;
	h->slow -= !s->message.answers;
	arena_free(s->arena);
	s->task = NULL;
	if (h->ended != NULL)
		waiter_done(h->ended, 0);
	h->ended = NULL;
}

static void TASK_ENTRY hooks_send_task(void *arg)
{
	struct sender *s = arg;

	await_work(s->hooks->threads, "a webhook's receiver", run, s);
	metric_add(s->answer.status / 100 == 2 ? M_KEEPER_HOOKS_SENT : M_KEEPER_HOOKS_FAILED,
		   1);
	note_trouble(await_hook_sent(s->hooks->db, s->message.id, &s->answer));
	sender_end(s);
}

/* Takes one message: 1, or 0 if none is due. */
static int await_claim(struct hooks *h)
{
	struct sender *s = h->sender;
	int rc;

	while (s->task != NULL)
		s++;
	s->arena = arena_new();
	rc = await_hook_claim(h->db, s->arena, h->slow >= SLOW_MAX, &s->message);
	if (rc == 1) {
		h->busy++;
		h->slow += !s->message.answers;
		s->task = task_spawn(h->loop, "webhook", NULL, hooks_send_task, s);
		if (s->task == NULL) /* others get it when the claim has ended */
			sender_end(s);
		return s->task != NULL;
	}
	arena_free(s->arena);
	return rc;
}

/* Until a sender is free, or something may be due. */
static int await_chance(struct hooks *h)
{
	struct waiter w;
	int rc;

	waiter_init(&w);
	h->ended = &w;
	rc = task_wait(&w, "webhooks", PAUSE_MS);
	h->ended = NULL;
	return rc == -ETIMEDOUT ? 0 : rc;
}

static void TASK_ENTRY hooks_claim_task(void *arg)
{
	struct hooks *h = arg;
	int rc = 0;

	while (rc != -ECANCELED) {
		rc = h->busy == SENDERS ? 0 : await_claim(h);
		note_trouble(rc);
		if (rc <= 0 && rc != -ECANCELED)
			rc = await_chance(h);
	}
	h->claiming = NULL;
}

static int await_notice(struct hooks *h)
{
	int rc = await_hooks_read(h->db), old;

	if (rc < 0 || clock_now_ms() < h->forget_at)
		return rc;
	old = await_hooks_forget(h->db);
	if (old == 0)
		h->forget_at = clock_now_ms() + FORGET_MS;
	return old < 0 ? old : rc;
}

static void TASK_ENTRY hooks_read_task(void *arg)
{
	struct hooks *h = arg;
	int rc = 0;

	while (rc != -ECANCELED) {
		rc = await_notice(h);
		note_trouble(rc);
		if (rc != -ECANCELED)
			rc = await_sleep(rc > 0 ? 0 : PAUSE_MS);
	}
	h->reading = NULL;
}

struct hooks *hooks_start(struct loop *l, struct metadb *db)
{
	struct hooks *h = xcalloc(1, sizeof(*h));

	if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
		fatal("libcurl cannot be used");
	if (cidr_list_parse(settings()->keeper_hook_networks, &h->allowed) < 0)
		fatal("keeper.hook_networks was not checked by main()");
	h->db = db;
	h->threads = thread_pool_new(l, "webhooks", SENDERS);
	h->loop = l;
	for (int i = 0; i < SENDERS; i++)
		h->sender[i].hooks = h;
	h->reading = task_spawn(l, "webhooks", NULL, hooks_read_task, h);
	h->claiming = task_spawn(l, "webhooks due", NULL, hooks_claim_task, h);
	if (h->reading == NULL || h->claiming == NULL)
		fatal("no tasks for webhooks");
	return h;
}

void hooks_stop(struct hooks *h)
{
	if (h->reading != NULL)
		task_cancel(h->reading);
	if (h->claiming != NULL)
		task_cancel(h->claiming);
	for (int i = 0; i < SENDERS; i++)
		if (h->sender[i].task != NULL)
			task_cancel(h->sender[i].task);
}

void hooks_free(struct hooks *h)
{
	if (h == NULL)
		return;
	thread_pool_free(h->threads);
	free(h);
}
