/*
 * A poller calls problems_report() at startup, when a problem begins or ends, and every few
 * seconds while there is one. The call is idempotent, as pollers require.
 */
#include "metadb/problems/reporter.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/poller.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"
#include "proto/problems/problems.h"

constexpr int RENEW_MS = 5000;
constexpr int IDLE_MS = 86400000;
constexpr int DETAIL_MAX = 1024;

struct problem_reporter {
	struct poller *poller;
	const char *name;
	char id[512];
	bool has_problems; /* in the last report */
	bool stored;	   /* the last report succeeded */
};

static void bind_report(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	struct problem_reporter *r = arg;
	struct pg_array codes, details;
	char detail[DETAIL_MAX];

	r->has_problems = r->stored = false;
	pg_array_init(&codes, a, PG_TEXT, 0);
	pg_array_init(&details, a, PG_TEXT, 0);
	for (enum problem p = 0; p < PROBLEM_COUNT; p++) {
		if (problem_is_undecided(p)) {
			pg_array_text(&codes, problem_catalog[p].code);
			pg_array_text(&details, "");
		}
		for (const char *at = problem_details(p); at != NULL && *at != '\0';) {
			size_t len = strcspn(at, "\n");

			escape_line(detail, sizeof(detail), at, len);
			pg_array_text(&codes, problem_catalog[p].code);
			pg_array_text(&details, detail);
			r->has_problems = true;
			at += len + strspn(at + len, "\n");
		}
	}
	pg_stmt_init(stmt, a, "SELECT problems_report($1, $2, $3, $4)");
	pg_bind_text(stmt, r->id);
	pg_bind_text(stmt, r->name);
	pg_bind_array(stmt, &codes);
	pg_bind_array(stmt, &details);
}

static int read_result(void *arg, struct pg_rows *rows)
{
	((struct problem_reporter *)arg)->stored = pg_bool(rows, 0, 0);
	return 0;
}

static int64_t pause_ms(void *arg)
{
	const struct problem_reporter *r = arg;

	return r->has_problems || !r->stored ? RENEW_MS : IDLE_MS;
}

static void on_change(void *arg)
{
	poller_now(((struct problem_reporter *)arg)->poller);
}

struct problem_reporter *problem_reporter_new(struct metadb *db, const char *id,
					      const char *name)
{
	static const struct poller_kind kind = {"the report of problems",
						1,
						bind_report,
						read_result,
						pause_ms,
						POLL_PRIMARY,
						PG_READ};
	struct problem_reporter *r = xcalloc(1, sizeof(*r));
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, HOST_NAME_MAX);
	snprintf(r->id, sizeof(r->id), "%s %s", host, id);
	r->name = name;
	r->poller = poller_new(db->loop, &db->router, &kind, r);
	problems_watch(on_change, r);
	return r;
}

void problem_reporter_free(struct problem_reporter *r)
{
	if (r == NULL)
		return;
	problems_watch(NULL, NULL);
	poller_free(r->poller);
	free(r);
}
