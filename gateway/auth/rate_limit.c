/*
 * Each request is charged once, to its caller or to each of its addresses. Headers are GitHub's
 * under /api/v3, those of the IETF draft elsewhere.
 */
#include "gateway/auth/rate_limit.h"

#include <string.h>
#include <time.h>

#include "gateway/auth/rate_table.h"
#include "gateway/net/client_net.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/async/log_ratelimit.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/model/digest.h"

/* The buckets that a request counts for. There are none if it has no limit. */
struct buckets {
	unsigned count, limit;
	struct rate_client client[CLIENT_NETS_MAX];
};

int64_t rate_seconds(int64_t ms)
{
	return (ms + 999) / 1000;
}

static void say_state(struct request *rq, const struct rate_state *s)
{
	int64_t full = rate_seconds(s->full_after_ms);

	if (rq->api_kind == API_REST) {
		reply_header(rq, "X-RateLimit-Limit", "%u", s->limit);
		reply_header(rq, "X-RateLimit-Remaining", "%u", s->remaining);
		reply_header(rq, "X-RateLimit-Used", "%u", s->limit - s->remaining);
		reply_header(rq, "X-RateLimit-Reset", "%lld", (long long)(time(NULL) + full));
		reply_header(rq, "X-RateLimit-Resource", "core");
		return;
	}
	reply_header(rq, "RateLimit-Limit", "%u", s->limit);
	reply_header(rq, "RateLimit-Remaining", "%u", s->remaining);
	reply_header(rq, "RateLimit-Reset", "%lld", (long long)full);
	reply_header(rq, "RateLimit-Policy", "%u;w=%d", s->limit, RATE_WINDOW_MS / 1000);
}

static void tell(struct request *rq, const struct rate_client *c)
{
	static struct log_ratelimit pace;
	const struct client_net net = {{c->word[0], c->word[1]}};
	char text[CLIENT_NET_TEXT_MAX];
	const char *who;
	unsigned held;

	metric_inc(c->kind == RATE_CALLER ? M_RATE_CALLER : M_RATE_ADDRESS);
	if (!log_ratelimit_allow(&pace, &held))
		return;
	if (rq->subject != NULL)
		who = arena_printf(rq->arena, "subject=%s", rq->subject);
	else if (c->kind == RATE_CALLER)
		who = arena_printf(rq->arena, "account=%lld", (long long)c->word[0]);
	else
		who = arena_printf(rq->arena, "address=%s", client_net_text(&net, text));
	log_warn("rate limit exceeded", "%s held_back=%u", who, held);
}

/* Returns the bucket that refuses the request, or NULL. `out` describes the emptiest one. */
static const struct rate_client *charge(struct request *rq, const struct buckets *b,
					struct rate_state *out)
{
	for (unsigned i = 0; i < b->count; i++) {
		struct rate_state s;
		bool allowed = rate_charge(rq->worker->rates, &b->client[i], b->limit,
					   clock_now_us(), &s);

		if (i == 0 || !allowed || s.remaining < out->remaining)
			*out = s;
		if (!allowed)
			return &b->client[i];
	}
	return NULL;
}

/* Returns the state of the emptiest bucket. */
static struct rate_state look(struct request *rq, const struct buckets *b)
{
	struct rate_state emptiest = {}, s;

	for (unsigned i = 0; i < b->count; i++) {
		rate_look(rq->worker->rates, &b->client[i], b->limit, clock_now_us(), &s);
		if (i == 0 || s.remaining < emptiest.remaining)
			emptiest = s;
	}
	return emptiest;
}

/* A hash of system:serviceaccount:NAMESPACE:NAME, or of any subject, without its last part. */
static uint64_t namespace_key(const char *subject)
{
	const char *end = strrchr(subject, ':');
	struct hasher h;
	struct digest d;
	uint64_t key;

	hasher_init(&h, DIGEST_SHA256);
	hasher_add(&h, subject, end != NULL ? (size_t)(end - subject) : strlen(subject));
	hasher_digest(&h, &d);
	memcpy(&key, d.bytes, sizeof(key));
	return key;
}

static struct buckets address_buckets(const struct request *rq, enum rate_kind kind)
{
	struct buckets b = {.limit = (unsigned)rq->worker->set->gateway_rate_per_address};

	for (; b.limit != 0 && b.count < rq->client.net_count; b.count++) {
		const struct client_net *net = &rq->client.net[b.count];

		b.client[b.count] = (struct rate_client){kind, {net->word[0], net->word[1]}};
	}
	return b;
}

static struct buckets buckets_of(const struct request *rq, int64_t account)
{
	const struct settings *set = rq->worker->set;
	struct buckets b = {.client = {{RATE_CALLER, {(uint64_t)account, 0}}}};

	if (account == 0 && rq->subject == NULL)
		return address_buckets(rq, RATE_ADDRESS);
	b.limit = (unsigned)(account != 0 ? set->gateway_rate_per_caller
					  : set->gateway_rate_per_address);
	b.count = b.limit != 0;
	if (b.count != 0 && rq->subject != NULL)
		b.client[0].word[1] = namespace_key(rq->subject);
	return b;
}

int rate_limit(struct request *rq, int64_t account)
{
	const char *whose =
		account != 0 ? "an account" : "unauthenticated requests from one address";
	struct buckets b = buckets_of(rq, account);
	const struct rate_client *exhausted;
	struct rate_state s = {};

	if (rq->rate_counted || b.count == 0)
		return 0;
	rq->rate_counted = true;
	exhausted = charge(rq, &b, &s);
	say_state(rq, &s);
	if (exhausted == NULL)
		return 0;
	tell(rq, exhausted);
	reply_header(rq, "Retry-After", "%lld", (long long)rate_seconds(s.retry_after_ms));
	return reply_error_by_kind(
		rq, TOOMANYREQUESTS,
		"[rate_limited _ limit] too many requests: the limit for %s is %u per minute",
		rq->subject != NULL ? "the workloads of one namespace" : whose, b.limit);
}

bool rate_limit_state(struct request *rq, int64_t account, struct rate_state *out)
{
	struct buckets b = buckets_of(rq, account);

	if (b.count == 0)
		return false;
	*out = look(rq, &b);
	say_state(rq, out);
	return true;
}

void rate_refund_challenge(struct request *rq)
{
	struct buckets b = address_buckets(rq, RATE_ADDRESS);

	for (unsigned i = 0; i < b.count; i++)
		rate_refund(rq->worker->rates, &b.client[i], b.limit);
}

bool rate_forgeries_exceeded(struct request *rq)
{
	struct buckets b = address_buckets(rq, RATE_FORGERIES);

	return look(rq, &b).retry_after_ms > 0;
}

void rate_count_forgery(struct request *rq)
{
	struct buckets b = address_buckets(rq, RATE_FORGERIES);
	struct rate_state s = {};

	charge(rq, &b, &s);
}

int rate_refuse_forgeries(struct request *rq)
{
	metric_inc(M_RATE_ADDRESS);
	reply_header(rq, "Retry-After", "%d", RATE_WINDOW_MS / 1000);
	return reply_error_by_kind(
		rq, TOOMANYREQUESTS,
		"too many tokens with an invalid signature from this address");
}
