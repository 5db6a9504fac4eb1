/*
 * The webhook jobs. One turns audit events into messages, and the other claims messages that
 * are due. Each claimed message gets a task for at most HOOK_TIMEOUT_MS. Slow
 * receivers can occupy SLOW_MAX senders; the rest are reserved for receivers that responded
 * quickly last time. The SQL function that claims messages enforces the limit per owner.
 */
#include "metadb/keeper/jobs/shared_queue.h"
#include "metadb/keeper/jobs/webhook_send.h"
#include "metadb/secrets/secrets.h"
#include "proto/async/task.h"
#include "proto/base/metrics.h"

constexpr int SENDERS = 48;
constexpr int SLOW_MAX = 32;
constexpr int POLL_MS = 2000;
constexpr int EXPIRY_INTERVAL_MS = 60000;

/* A message in flight. */
struct sender {
	struct hooks *hooks;
	struct task *task; /* NULL: the slot is free */
	struct arena *arena;
	struct hook_message message;
};

struct hooks {
	struct job *job;
	struct loop *loop;
	struct metadb *db;
	struct outgoing *outgoing;
	struct waiter *ended; /* the delivery job, while it waits for a sender */
	int busy, slow;	      /* numbers of senders */
	struct sender sender[SENDERS];
};

static void sender_end(struct sender *s)
{
	struct hooks *h = s->hooks;

	h->busy--;
	h->slow -= !s->message.responsive;
	arena_free(s->arena);
	s->task = NULL;
	if (h->ended != NULL)
		waiter_done(h->ended, 0);
	h->ended = NULL;
}

static void TASK_ENTRY hooks_send_task(void *arg)
{
	struct sender *s = arg;
	/* This failure is retried like one of an unreachable receiver. */
	struct hook_response response = {
		.headers = "{}",
		.body = "not sent: the registry cannot decrypt the secret of the "
			"webhook; run `packhouse secrets` on the server"};
	int rc = 0;

	if (secret_decrypt(s->arena, SECRET_WEBHOOK, &s->message.secret) == 0 &&
	    (s->message.service == NULL ||
	     secret_decrypt(s->arena, SECRET_WEBHOOK_URL, &s->message.url) == 0))
		rc = await_hook_send(s->hooks->outgoing, s->arena, &s->message, &response);
	if (rc == 0) { /* a canceled delivery is repeated when its claim expires */
		metric_add(response.status / 100 == 2 ? M_KEEPER_HOOKS_SENT
						      : M_KEEPER_HOOKS_FAILED,
			   1);
		job_record_failure(s->hooks->job,
				   await_hook_sent(s->hooks->db, s->message.id, &response));
	}
	sender_end(s);
}

/* Claims one message and starts sending it. Returns 1, or 0 if none is due. */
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
		h->slow += !s->message.responsive;
		s->task = task_spawn(h->loop, "webhook", NULL, hooks_send_task, s);
		if (s->task == NULL) /* it is retried when the claim expires */
			sender_end(s);
		return s->task != NULL;
	}
	arena_free(s->arena);
	return rc;
}

/* Waits until a sender finishes, or until it is time to poll again. */
static int await_sender_or_poll(struct hooks *h)
{
	struct waiter w;
	int rc;

	waiter_init(&w);
	h->ended = &w;
	rc = task_wait(&w, "webhooks", POLL_MS);
	h->ended = NULL;
	return rc == -ETIMEDOUT ? 0 : rc;
}

static void cancel_senders(void *state)
{
	struct hooks *h = state;

	for (int i = 0; i < SENDERS; i++)
		if (h->sender[i].task != NULL)
			task_cancel(h->sender[i].task);
}

static void init_delivery(struct job *job, struct hooks *h)
{
	h->job = job;
	h->db = job->keeper->db;
	h->loop = job->keeper->loop;
	h->outgoing = job->keeper->outgoing;
	for (int i = 0; i < SENDERS; i++)
		h->sender[i].hooks = h;
	job->stop = cancel_senders;
}

/* While messages are in flight it waits here, so that a finished sender can wake it. */
int await_webhook_delivery_job(struct job *job)
{
	struct hooks *h = job_state(job, sizeof(*h));
	int rc;

	if (h->db == NULL)
		init_delivery(job, h);
	if (h->busy == 0 && !await_job_has_work(job, WORK_WEBHOOK_DELIVERIES)) {
		job->delay_ms = POLL_MS;
		return 0;
	}
	rc = h->busy == SENDERS ? 0 : await_claim(h);
	job_record_failure(job, rc);
	return rc > 0 || rc == -ECANCELED ? rc : await_sender_or_poll(h);
}

/* Turns new audit events into messages. Every minute, deletes old ones and checks the webhooks.
 */
int await_webhook_events_job(struct job *job)
{
	static const struct shared_queue parts = {
		"SELECT k FROM unnest(ARRAY[-2, -1, (SELECT min(namespace_id) FROM hook_unread "
		"WHERE namespace_id > $1)]) k WHERE k > $1 ORDER BY 1 LIMIT $2",
		"SELECT hooks_read_part($1[1])", 1};
	int64_t *next_expiry = job_state(job, sizeof(*next_expiry));
	int rc = await_job_has_work(job, WORK_WEBHOOK_EVENTS)
			 ? await_hooks_read(job->keeper->db)
			 : 0;

	if (rc < 0 && rc != -ECANCELED)
		rc = await_shared_queue(job, &parts);
	if (rc >= 0 && clock_now_ms() >= *next_expiry) {
		int expired = await_hooks_expire(job->keeper->db);

		if (expired == 0) {
			*next_expiry = clock_now_ms() + EXPIRY_INTERVAL_MS;
			expired = await_hooks_check(job->keeper->db);
		}
		if (expired < 0)
			rc = expired;
	}
	return rc;
}
