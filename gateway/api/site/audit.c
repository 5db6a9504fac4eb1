/*
 * GET …/audit-log: the events of an organization, of a user's own packages, or of everything,
 * as GitHub Enterprise Cloud shows them. Also as JSON lines, for copies elsewhere: the whole
 * log in one answer, or pages.
 *
 * Pages have cursors: `after` and `before` are the ids of events. A reader that continues after
 * its last event in ascending order misses none.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "gateway/api/owner.h"
#include "gateway/api/site/audit_phrase.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/audit_log.h"

#define LINES	   "application/x-ndjson"
constexpr int PAGE_SIZE = 30;
constexpr int PAGE_MOST = 100;
constexpr int LINES_MOST = 1000;
constexpr size_t PAGE_ROOM = 1024 * 1024; /* bytes of details */

/*
 * A stream of JSON lines: rows of a statement, bytes of their details, and streams at a time
 * in a worker.
 */
constexpr int STREAM_ROWS = 500;
constexpr size_t STREAM_ROOM = 128 * 1024;
constexpr int STREAMS_MAX = 8;

extern const unsigned char audit_texts_en[], audit_texts_zh[]; /* embed.cmake */

/* The requested page. */
struct view {
	struct audit_query q;
	bool lines;	/* JSON lines */
	bool whole;	/* a stream, from there to the end of the log */
	bool backwards; /* the page before an event, which is read in reverse */
	bool nothing;	/* no event can match */
	int64_t size;
};

/* Whose log it is: the path below /api/v3, and the account (0: everybody). */
struct place {
	const char *path;
	int64_t namespace_id;
	const char *namespace;
};

static const char *given(struct request *rq, const char *name)
{
	const char *text = request_query(rq, name);

	return text == NULL || *text == '\0' ? NULL : text;
}

/*
 * A positive number; *out stays if the parameter was not sent. 0, or the status of an error
 * answer.
 */
static int read_number(struct request *rq, const char *name, int64_t *out)
{
	const char *text = given(rq, name);
	size_t len = text == NULL ? 0 : strlen(text);

	if (text == NULL)
		return 0;
	if (len > 18 || strspn(text, "0123456789") != len)
		return reply_api_error(rq, 422, "%s is not valid", name);
	*out = strtoll(text, NULL, 10);
	return *out > 0 ? 0 : reply_api_error(rq, 422, "%s is not valid", name);
}

static int read_choice(struct request *rq, const char *name, const char *const *known,
		       unsigned *out)
{
	const char *text = given(rq, name);

	*out = 0;
	for (unsigned i = 0; text != NULL && known[i] != NULL; i++) {
		if (strcmp(text, known[i]) != 0)
			continue;
		*out = i;
		return 0;
	}
	return text == NULL ? 0 : reply_api_error(rq, 422, "%s is not valid", name);
}

/* per_page, order, include, after, before. */
static int read_page(struct request *rq, struct view *v)
{
	static const char *const orders[] = {"desc", "asc", NULL};
	static const char *const kinds[] = {"web", "all", "git", NULL};
	static const char *const formats[] = {"json", "ndjson", NULL};
	const char *accept = request_header(rq, "Accept");
	int64_t after = 0, before = 0, most;
	unsigned order, kind, format;
	int status = read_choice(rq, "format", formats, &format);

	if (status != 0)
		return status;
	v->lines = format == 1 || (accept != NULL && strstr(accept, LINES) != NULL);
	most = v->lines ? LINES_MOST : PAGE_MOST;
	v->size = v->lines ? LINES_MOST : PAGE_SIZE;
	status = read_number(rq, "per_page", &v->size);
	if (status == 0)
		status = read_number(rq, "after", &after);
	if (status == 0)
		status = read_number(rq, "before", &before);
	if (status == 0)
		status = read_choice(rq, "order", orders, &order);
	if (status == 0)
		status = read_choice(rq, "include", kinds, &kind);
	if (status != 0)
		return status;
	if (after != 0 && before != 0)
		return reply_api_error(rq, 422, "after and before cannot be combined");
	v->size = v->size < most ? v->size : most;
	v->backwards = before != 0;
	v->nothing = kind == 2; /* there are no Git events here */
	v->whole = v->lines && !v->backwards && given(rq, "per_page") == NULL;
	v->q.past = v->backwards ? before : after;
	v->q.ascending = (order == 1) != v->backwards;
	v->q.count = (size_t)v->size;
	v->q.bytes = PAGE_ROOM;
	return 0;
}

/* NAME of "NAMESPACE/NAME"; in the log of a namespace, NAME alone will do. */
static const char *name_within(const struct place *at, const char *text)
{
	size_t len = strlen(at->namespace);

	return strncasecmp(text, at->namespace, len) == 0 && text[len] == '/' ? text + len + 1
									      : text;
}

/*
 * In the log of everything, a package or repository needs its namespace, either before its
 * name or as org:. That may be a former name.
 */
static int await_place(struct request *rq, const struct audit_phrase *p, struct place *at,
		       struct view *v)
{
	const char *named = p->package != NULL ? p->package : p->repository;
	const char *login = p->org;
	int64_t id;
	int rc;

	if (login == NULL && named != NULL)
		login = arena_memdup(rq->arena, named, strcspn(named, "/"));
	if (login == NULL)
		return 0;
	login = login_fold(rq->arena, login, strlen(login));
	rc = await_audit_login(rq->worker->metadb, login, &id);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a namespace");
	if (at->namespace_id == 0 || at->namespace_id == id)
		*at = (struct place){at->path, id, login};
	else if (p->org != NULL)
		v->nothing = true;
	return 0;
}

/* Words also match the web UI's sentences. Only a phrase beyond ASCII needs the Chinese ones.
 */
static void set_terms(struct arena *a, const struct audit_phrase *p, struct audit_query *q)
{
	const char **term = arena_alloc(a, (p->terms + 3) * sizeof(*term));
	bool words = false, chinese = false;

	for (q->terms = 0; q->terms < p->terms; q->terms++) {
		const char *at = term[q->terms] = p->term[q->terms];

		words |= strncmp(at + (*at == '-'), "word:", 5) == 0;
		for (; *at != '\0'; at++)
			chinese |= (unsigned char)*at >= 0x80;
	}
	if (p->actor != NULL)
		term[q->terms++] = arena_printf(a, "actor:%s", p->actor);
	if (words)
		term[q->terms++] = arena_printf(a, "texts:%s", audit_texts_en);
	if (words && chinese)
		term[q->terms++] = arena_printf(a, "texts:%s", audit_texts_zh);
	q->term = term;
}

static int await_phrase(struct request *rq, struct place *at, struct view *v)
{
	const char *text = given(rq, "phrase"), *why;
	struct metadb *db = rq->worker->metadb;
	struct audit_phrase p = {};
	int rc, status;

	if (text != NULL && audit_phrase_parse(rq->arena, text, &p, &why) < 0)
		return reply_api_error(rq, 422, "%s", reply_constant(rq, why));
	status = await_place(rq, &p, at, v);
	if (status != 0)
		return status;
	v->q.namespace_id = at->namespace_id;
	v->q.action = p.action;
	v->q.since = p.since;
	v->q.until = p.until;
	v->q.tag = p.tag;
	set_terms(rq->arena, &p, &v->q);
	rc = 0;
	if (p.package != NULL || p.repository != NULL)
		rc = await_audit_names(db, rq->arena, at->namespace_id,
				       p.package == NULL ? NULL : name_within(at, p.package),
				       p.repository == NULL ? NULL
							    : name_within(at, p.repository),
				       &v->q.package_id, &v->q.repository_id);
	if (rc == 0 && (p.last_eight != NULL || p.hashed != NULL))
		rc = await_audit_token(db, rq->arena, p.last_eight,
				       p.hashed == NULL ? NULL : &p.hash, &v->q);
	return rc < 0 ? reply_failure(rq, rc, "resolving the names in an audit log search") : 0;
}

/* "ADDR" of "ADDR:PORT" or "[ADDR]:PORT". */
static json_t *address_or_null(struct arena *a, const char *remote)
{
	const char *colon = remote == NULL ? NULL : strrchr(remote, ':');
	bool bracket = remote != NULL && *remote == '[';

	if (colon == NULL || colon - remote < 2 * bracket)
		return remote == NULL ? json_null() : json_string(remote);
	return json_string(
		arena_memdup(a, remote + bracket, (size_t)(colon - remote) - 2 * bracket));
}

/* The repository and the job that the token acted for; null for other tokens. */
static json_t *workflow_json(const json_t *pair)
{
	json_t *repository = json_array_get(pair, 0), *claims = json_array_get(pair, 1);

	if (json_is_null(repository) && json_is_null(claims))
		return json_null();
	return json_pack("{s:O, s:O}", "repository", repository, "claims", claims);
}

/* Turns a row into the response's object in place, because a stream has many of them. */
static void finish_entry(struct arena *a, json_t *e)
{
	static const char *const internal[] = {"namespace", "namespace_id", "namespace_kind",
					       "go_on",	    "_complete",    "_standby"};
	const char *remote = json_string_value(json_object_get(e, "actor_ip"));
	bool org = row_int(e, "namespace_kind") == ACCOUNT_ORGANIZATION;

	json_object_set_new(e, "actor_ip", address_or_null(a, remote));
	json_object_set_new(e, "workflow", workflow_json(json_object_get(e, "workflow")));
	if (row_int(e, "namespace_id") != 0) {
		json_object_set(e, org ? "org" : "user", json_object_get(e, "namespace"));
		json_object_set(e, org ? "org_id" : "user_id",
				json_object_get(e, "namespace_id"));
	}
	for (size_t i = 0; i < countof(internal); i++)
		json_object_del(e, internal[i]);
}

static int await_entries(struct request *rq, struct arena *a, const struct audit_query *q,
			 struct audit_list *out)
{
	int rc = await_audit_list(rq->worker->metadb, a, q, out);

	for (size_t i = 0; rc == 0 && i < json_array_size(out->rows); i++)
		finish_entry(a, json_array_get(out->rows, i));
	return rc;
}

/* The page's URL, but for its cursor. */
static const char *page_url(struct request *rq, const struct place *at, const struct view *v)
{
	static const char *const kept[] = {"phrase", "include", "order", "format"};
	const char *url = arena_printf(rq->arena, "%s/api/v3/%s?per_page=%" PRId64,
				       request_base_url(rq), at->path, v->size);

	for (size_t i = 0; i < countof(kept); i++) {
		const char *text = given(rq, kept[i]);

		if (text != NULL)
			url = arena_printf(rq->arena, "%s&%s=%s", url, kept[i],
					   uri_escape(rq->arena, text, ""));
	}
	return url;
}

/* next is behind the last row (or as far as the search went), prev before the first one. */
static void add_links(struct request *rq, const struct place *at, const struct view *v,
		      const struct audit_list *l)
{
	size_t count = json_array_size(l->rows);
	int64_t first = count > 0 ? audit_id(json_array_get(l->rows, 0)) : v->q.past;
	int64_t next = v->backwards ? first : l->go_on;
	int64_t prev = v->backwards ? l->go_on : v->q.past != 0 ? first : 0;
	const char *url = page_url(rq, at, v);
	const char *links = "";

	if (next != 0)
		links = arena_printf(rq->arena, "<%s&after=%" PRId64 ">; rel=\"next\"", url,
				     next);
	if (prev != 0)
		links = arena_printf(rq->arena, "%s%s<%s&before=%" PRId64 ">; rel=\"prev\"",
				     links, *links != '\0' ? ", " : "", url, prev);
	if (*links != '\0')
		reply_header(rq, "Link", "%s", links);
}

static void free_text(void *text)
{
	free(text);
}

/* The lines of some rows as one text, which is the caller's to free; NULL: it cannot be made.
 */
static char *lines_of(const json_t *rows, size_t *len)
{
	char *text = NULL;
	FILE *out = open_memstream(&text, len);

	if (out == NULL)
		return NULL;
	for (size_t i = 0; i < json_array_size(rows); i++) {
		json_dumpf(json_array_get(rows, i), out, JSON_COMPACT);
		fputc('\n', out);
	}
	fclose(out);
	return text;
}

static int reply_list(struct request *rq, const struct view *v, json_t *rows)
{
	size_t len = 0;
	char *text;

	if (!v->lines)
		return api_json_reply(rq, 200, rows == NULL ? json_array() : json_incref(rows));
	text = lines_of(rows, &len);
	if (text == NULL)
		return reply_failure(rq, ERR_FULL, "writing the response");
	arena_defer(rq->arena, free_text, text);
	return reply_bytes(rq, 200, LINES, text, len);
}

/*
 * Loads the next rows. *past: where the following ones begin, 0: there are none. Only the text
 * of the rows stays in memory while it is sent.
 */
static int await_stretch(struct request *rq, struct audit_query *q, int64_t *past)
{
	struct arena *a = arena_new();
	struct audit_list l;
	size_t len = 0;
	char *text = NULL;
	int rc;

	q->past = *past;
	rc = await_entries(rq, a, q, &l);
	if (rc == 0) {
		*past = l.go_on;
		text = lines_of(l.rows, &len);
		rc = text == NULL ? ERR_FULL : 0;
	}
	arena_free(a);
	if (rc == 0)
		rc = await_send(rq, text, len);
	free(text);
	return rc;
}

/* Each batch of rows is a statement of its own. A slow client holds only its next batch. */
static int await_stream(struct request *rq, struct view *v)
{
	static unsigned streams; /* of this worker */
	int64_t past = v->q.past;
	int rc = 0;

	if (streams >= STREAMS_MAX) {
		request_excuse(rq);
		return reply_api_error(
			rq, 503, "[busy] Too many concurrent audit log requests; try again");
	}
	reply_start(rq, 200, LINES, REPLY_UNTIL_END);
	if (request_is(rq, METHOD_HEAD))
		return 200;
	v->q.count = STREAM_ROWS;
	v->q.bytes = STREAM_ROOM;
	streams++;
	if (!v->nothing)
		do
			rc = await_stretch(rq, &v->q, &past);
		while (rc == 0 && past != 0);
	if (rc == 0)
		rc = await_send_end(rq);
	streams--;
	return rc < 0 ? reply_failure(rq, rc, "reading the audit log") : 200;
}

/* Rows that were read in reverse are shown in the right order. */
static void reverse(json_t *rows)
{
	for (size_t i = 0, k = json_array_size(rows); i + 1 < k; i++, k--) {
		json_t *other = json_incref(json_array_get(rows, i));

		json_array_set(rows, i, json_array_get(rows, k - 1));
		json_array_set_new(rows, k - 1, other);
	}
}

static int await_log(struct request *rq, struct place at)
{
	struct view v = {.size = 0};
	struct audit_list l = {};
	int rc, status = read_page(rq, &v);

	if (status == 0)
		status = await_phrase(rq, &at, &v);
	if (status != 0)
		return status;
	if (v.whole)
		return await_stream(rq, &v);
	if (!v.nothing) {
		rc = await_entries(rq, rq->arena, &v.q, &l);
		if (rc == -EBUSY) {
			request_excuse(rq);
			return reply_api_error(rq, 503,
					       "[audit_log_pending] The next events are not "
					       "available until an earlier change "
					       "has finished; try again");
		}
		if (rc < 0)
			return reply_failure(rq, rc, "reading the audit log");
		if (v.backwards)
			reverse(l.rows);
		add_links(rq, &at, &v, &l);
	}
	return reply_list(rq, &v, l.rows);
}

int api_org_audit_log(struct request *rq)
{
	struct account org;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &org);

	if (status != 0)
		return status;
	return await_log(rq,
			 (struct place){arena_printf(rq->arena, "orgs/%s/audit-log", org.login),
					org.id, org.login});
}

int api_user_audit_log(struct request *rq)
{
	return await_log(rq, (struct place){"user/audit-log", rq->caller->account_id,
					    rq->caller->login});
}

int api_admin_audit_log(struct request *rq)
{
	return await_log(rq, (struct place){"admin/audit-log", 0, NULL});
}
