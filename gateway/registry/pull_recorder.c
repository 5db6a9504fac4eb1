/*
 * The table has one entry for each version and client. A report turns it into a batch, which is
 * resent until it is stored, while the table fills again.
 *
 * No account can crowd out the others; all anonymous clients count as one account. Once it has
 * taken a third of the space that the others have left, its further tokens and addresses are
 * merged. At half of that space, its new entries are dropped, and the batch reports a gap.
 */
#include "gateway/registry/pull_recorder.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/random.h>
#include <time.h>

#include "metadb/registry/lookups.h"
#include "proto/async/task.h"
#include "proto/base/log.h"

constexpr int TICK_MS = 500;
constexpr int REPORT_MS = 5000;
constexpr int IDLE_MS = 30000;	   /* pull_gaps_detect() waits twice as long */
constexpr int EARLY_ENTRIES = 512; /* are reported at the next tick */
constexpr int KEY_MAX = 896;

struct pull_entry {
	long long first, last, pulls, checks;
	char address[CLIENT_NET_TEXT_MAX], tag[TAG_MAX + 1];
};

struct pull_recorder {
	struct loop *loop;
	struct metadb *db;
	struct timer timer;
	struct task *task;
	struct pull_batch batch;
	bool enabled, stored, overflowed, exiting;
	json_t *index;	/* an entry's identifying JSON members → its position */
	json_t *shares; /* account ID → number of entries */
	struct pull_entry entry[PULL_ENTRIES];
};

/* Returns NULL if the entry is new, and `weight` times the account's share is not free. */
static struct pull_entry *find_entry(struct pull_recorder *r, const char *key, int64_t account,
				     int weight)
{
	const json_t *position = json_object_get(r->index, key);
	json_int_t count = (json_int_t)json_object_size(r->index), share;
	char id[24];

	if (position != NULL)
		return &r->entry[json_integer_value(position)];
	snprintf(id, sizeof(id), "%lld", (long long)account);
	share = json_integer_value(json_object_get(r->shares, id));
	if (share * weight >= PULL_ENTRIES - count)
		return NULL;
	json_object_set_new(r->shares, id, json_integer(share + 1));
	json_object_set_new(r->index, key, json_integer(count));
	r->entry[count] = (struct pull_entry){.first = time(NULL)};
	return &r->entry[count];
}

/* Digests, tags, addresses and rq->subject contain nothing that JSON would have to escape. */
static void add_request(struct pull_recorder *r, const struct request *rq, int64_t package_id,
			const struct digest *d, bool is_blob, const char *tag, bool sent)
{
	const struct caller *who = rq->caller != NULL ? rq->caller : &(struct caller){};
	char key[KEY_MAX], digest[DIGEST_TEXT_MAX], network[CLIENT_NET_TEXT_MAX];
	struct pull_entry *e;
	int merged_length;

	if (!r->enabled || package_id == 0)
		return;
	merged_length = snprintf(
		key, sizeof(key),
		"\"package\":%lld,\"digest\":\"%s\",\"account\":%lld,\"repository\":%lld,"
		"\"namespace\":%lld,\"has_role\":%d%s",
		(long long)package_id, digest_text(d, digest), (long long)who->account_id,
		(long long)who->repository_id, (long long)rq->namespace_id,
		rq->permissions.role != ROLE_NONE, is_blob ? ",\"blob\":1" : "");
	snprintf(key + merged_length, sizeof(key) - (size_t)merged_length,
		 ",\"token\":%lld,\"subject\":\"%.350s\",\"network\":\"%s\"",
		 (long long)MAX(who->token_id, 0), rq->subject != NULL ? rq->subject : "",
		 who->account_id == 0 ? client_net_text(&rq->client.net[0], network) : "");
	e = find_entry(r, key, who->account_id, 2);
	key[merged_length] = '\0';
	if (e == NULL && (e = find_entry(r, key, who->account_id, 1)) == NULL) {
		r->overflowed = true;
		return;
	}
	e->last = time(NULL);
	e->pulls += sent;
	e->checks += !sent;
	snprintf(e->address, sizeof(e->address), "%s", rq->client.address);
	if (tag != NULL)
		snprintf(e->tag, sizeof(e->tag), "%s", tag);
}

void pull_recorder_add(struct pull_recorder *r, const struct request *rq, int64_t package_id,
		       const struct digest *d, const char *tag, bool sent)
{
	add_request(r, rq, package_id, d, false, tag, sent);
}

void pull_recorder_add_rest(struct pull_recorder *r, const struct request *rq,
			    const struct digest *d, bool is_blob, bool sent)
{
	sent &= !request_is(rq, METHOD_HEAD);
	if (rq->caller != NULL ? rq->caller->kind != TOKEN_SESSION : sent)
		add_request(r, rq, rq->package_id, d, is_blob, NULL, sent);
}

static char *print_entries(struct pull_recorder *r)
{
	const char *key;
	json_t *position;
	char *text;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	if (out == NULL)
		fatal("out of memory");
	json_object_foreach(r->index, key, position) {
		const struct pull_entry *e = &r->entry[json_integer_value(position)];

		fprintf(out,
			"%c{%s,\"address\":\"%s\",\"tag\":\"%s\",\"first\":%lld,\"last\":%lld,"
			"\"pulls\":%lld,\"checks\":%lld}",
			e == r->entry ? '[' : ',', key, e->address, e->tag, e->first, e->last,
			e->pulls, e->checks);
	}
	if (fputc(']', out) == EOF || fclose(out) != 0)
		fatal("out of memory");
	return text;
}

static void begin_batch(struct pull_recorder *r)
{
	struct pull_batch *b = &r->batch;

	free(b->records);
	b->records = json_object_size(r->index) > 0 ? print_entries(r) : NULL;
	b->gap = !r->enabled ? "disabled" : r->overflowed ? "overflow" : NULL;
	b->number += b->records != NULL || b->gap != NULL;
	b->since_ms = b->until_ms;
	b->until_ms = clock_now_ms();
	b->exiting = r->exiting;
	r->stored = r->overflowed = false;
	json_object_clear(r->index);
	json_object_clear(r->shares);
}

static void TASK_ENTRY report_main(void *arg)
{
	struct pull_recorder *r = arg;

	r->stored = await_pull_records_append(r->db, &r->batch) == 0;
	r->task = NULL;
}

static void report_if_due(void *arg)
{
	struct pull_recorder *r = arg;
	size_t count = json_object_size(r->index);

	timer_start_aligned(&r->timer, r->stored ? TICK_MS : 2 * TICK_MS);
	if (r->stored && !r->batch.exiting &&
	    (r->exiting || count >= EARLY_ENTRIES ||
	     clock_now_ms() - r->batch.until_ms >= (count > 0 ? REPORT_MS : IDLE_MS)))
		begin_batch(r);
	if (!r->stored && r->task == NULL)
		r->task = task_spawn(r->loop, "pull records", NULL, report_main, r);
}

bool pull_recorder_drained(struct pull_recorder *r)
{
	r->exiting = true;
	report_if_due(r);
	return r->stored;
}

struct pull_recorder *pull_recorder_new(struct loop *l, struct metadb *db, bool enabled)
{
	struct pull_recorder *r = xcalloc(1, sizeof(*r));

	r->loop = l;
	r->db = db;
	r->enabled = enabled;
	r->index = json_object();
	r->shares = json_object();
	if (getrandom(&r->batch.source, sizeof(int64_t), 0) != sizeof(int64_t))
		fatal("cannot get random bytes: %s", err_text(-errno));
	r->batch.until_ms = clock_now_ms();
	begin_batch(r); /* registers the worker, so that its death is noticed */
	timer_init(&r->timer, l, report_if_due, r);
	timer_start(&r->timer, 1);
	return r;
}

void pull_recorder_free(struct pull_recorder *r)
{
	if (r == NULL)
		return;
	timer_fini(&r->timer);
	if (r->task != NULL)
		task_cancel(r->task);
	while (r->task != NULL)
		loop_turn(r->loop, 10);
	json_decref(r->index);
	json_decref(r->shares);
	free(r->batch.records);
	free(r);
}
