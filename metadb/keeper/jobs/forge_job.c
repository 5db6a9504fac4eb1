/*
 * The job that syncs organizations with their forges (await_forge_list()). Several keepers
 * share the work. Each organization's HTTP client is kept between rounds, because it caches
 * unchanged responses.
 */
#include <stdlib.h>
#include <string.h>

#include "metadb/accounts/forges.h"
#include "metadb/forges/sync/forge_sync.h"
#include "metadb/keeper/jobs/job.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/utf8.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"

constexpr int IDLE_MS = 3600000; /* after this, another keeper has taken over */
constexpr int WHY_MAX = 300;

struct organization {
	struct organization *next;
	char *login, *token; /* token: the URL and credentials that `fetch` uses */
	struct fetch *fetch;
	int64_t used_at;
	char held[WHY_MAX], failed[WHY_MAX]; /* "": no such problem */
	char *warnings;			     /* of the last completed sync; may be NULL */
};

struct forge_job {
	struct metadb *db;
	struct outgoing *outgoing;
	int64_t keeper;
	struct organization *first;
	bool listed; /* the last round had organizations, whose problems may have to be cleared
		      */
	char file_error[WHY_MAX]; /* the last logged error in the file */
	char held[WHY_MAX], failed[WHY_MAX], skipped[WHY_MAX]; /* labels of metrics */
};

/* Formats a metric label, which must not contain quotes or backslashes. */
static void format_label(char *out, const char *who, const char *why)
{
	char text[2 * WHY_MAX];

	snprintf(text, sizeof(text), "%s: %s", who, why);
	escape_line(out, WHY_MAX, text, strcspn(text, "\n"));
	for (char *c = out; *c != '\0'; c++)
		if (*c == '"' || *c == '\\')
			*c = '\'';
}

static void free_organization(struct organization *o)
{
	if (o->fetch != NULL)
		fetch_close(o->fetch);
	free(o->token);
	free(o->login);
	free(o->warnings);
	free(o);
}

static void evict_clients(struct forge_job *f, const struct forge_list *list)
{
	for (struct organization **at = &f->first; *at != NULL;) {
		struct organization *o = *at;

		if (clock_now_ms() - o->used_at < IDLE_MS + settings()->keeper_forge_interval &&
		    (list->file_rc < 0 || forge_list_find(list, o->login) != NULL)) {
			at = &o->next;
		} else {
			*at = o->next;
			free_organization(o);
		}
	}
}

/* The metrics name only one affected organization; the log names all of them. */
static void update_metrics(struct forge_job *f)
{
	const char *held = NULL, *failed = NULL;

	f->skipped[0] = '\0';
	for (const struct organization *o = f->first; o != NULL; o = o->next) {
		held = o->held[0] != '\0' ? o->held : held;
		failed = o->failed[0] != '\0' ? o->failed : failed;
		if (o->warnings != NULL && *o->warnings != '\0')
			format_label(f->skipped, o->login, o->warnings);
	}
	if (f->file_error[0] != '\0')
		failed = f->file_error;
	snprintf(f->held, WHY_MAX, "%s", held == NULL ? "" : held);
	snprintf(f->failed, WHY_MAX, "%s", failed == NULL ? "" : failed);
	metric_set_why(M_KEEPER_FORGE_HELD, held == NULL ? NULL : f->held);
	metric_set_why(M_KEEPER_FORGE_FAILED, failed == NULL ? NULL : f->failed);
	metric_set_why(M_KEEPER_FORGE_SKIPPED, f->skipped[0] == '\0' ? NULL : f->skipped);
}

static struct organization *get_organization(struct forge_job *f, const char *login)
{
	struct organization *o = f->first;

	while (o != NULL && strcmp(o->login, login) != 0)
		o = o->next;
	if (o == NULL) {
		o = xcalloc(1, sizeof(*o));
		o->login = xstrdup(login);
		o->next = f->first;
		f->first = o;
	}
	o->used_at = clock_now_ms();
	return o;
}

/* Opens the organization's client, or reuses it if the URL and the credentials are unchanged.
 */
static int open_client(struct forge_job *f, struct arena *a, struct organization *o,
		       const struct forge *forge, const char **why)
{
	const char *secret, *token;
	int rc = forge_sync_secret(a, forge, &secret, why);

	if (rc < 0)
		return rc;
	token = arena_printf(a, "%s %lld %lld %s", forge->url, (long long)forge->app_id,
			     (long long)forge->id, secret);
	if (o->fetch != NULL && strcmp(o->token, token) == 0)
		return 0;
	if (o->fetch != NULL)
		fetch_close(o->fetch);
	free(o->token);
	o->token = xstrdup(token);
	o->fetch = forge_sync_open(f->outgoing, forge, secret);
	return 0;
}

static void log_change(void *arg, enum sync_kind kind, const char *line)
{
	const struct forge *forge = arg;
	char quoted[1024];

	log_quote(quoted, sizeof(quoted), line, strlen(line));
	if (kind >= SYNC_SKIP)
		log_debug("forge sync report", "forge=%s what=%s", forge->place, quoted);
	else
		log_info("forge sync report", "forge=%s what=%s", forge->place, quoted);
}

/* Logs a failure or blocked removals, unless they are the same as last time. */
static void log_result(struct organization *o, const struct forge *forge, int rc,
		       const struct forge_sync_result *came)
{
	char was[WHY_MAX], quoted[4096];
	const char *text = rc < 0 ? came->why : came->lost;
	size_t gone = came->members.gone + came->grants.gone;

	memcpy(was, rc < 0 ? o->failed : o->held, sizeof(was));
	o->failed[0] = '\0';
	if (rc == 0)
		o->held[0] = '\0';
	log_quote(quoted, sizeof(quoted), text, strlen(text));
	if (rc < 0) {
		format_label(o->failed, o->login, text);
		if (strcmp(was, o->failed) != 0)
			log_warn("forge sync failed; nothing was removed",
				 "org=%s forge=%s why=%s", o->login, forge->place, quoted);
	} else if (came->held) {
		snprintf(o->held, WHY_MAX,
			 "%s: %zu of %zu members, %zu of %zu other permissions", o->login,
			 came->members.gone, came->members.had, came->grants.gone,
			 came->grants.had);
		if (strcmp(was, o->held) != 0)
			log_warn("forge sync would remove too many permissions at once; the "
				 "removals need confirmation",
				 "org=%s members=%zu of_members=%zu others=%zu of_others=%zu "
				 "what=%s confirm=\"packhouse-metadb sync --forges --org %s "
				 "--removals %zu\"",
				 o->login, came->members.gone, came->members.had,
				 came->grants.gone, came->grants.had, quoted, o->login, gone);
	}
}

/* Logs the warnings whenever they change. */
static void log_warnings(struct organization *o, const char *warnings)
{
	char quoted[4096];

	if (o->warnings != NULL && strcmp(o->warnings, warnings) == 0)
		return;
	free(o->warnings);
	o->warnings = xstrdup(warnings);
	log_quote(quoted, sizeof(quoted), warnings, strlen(warnings));
	if (*warnings != '\0')
		log_warn("forge sync skipped or truncated some objects", "org=%s what=%s",
			 o->login, quoted);
}

/* After an error, the next sync comes sooner, but not before the forge's Retry-After. */
static int64_t retry_delay(const struct organization *o)
{
	int64_t pause = settings()->keeper_forge_interval / 5;
	int64_t wanted = o->fetch == NULL ? 0 : fetch_pause(o->fetch) * 1000;

	return wanted > pause ? wanted : pause;
}

static int await_sync_one(struct forge_job *f, struct arena *a, const struct forge *forge)
{
	struct organization *o = get_organization(f, forge->organization);
	struct forge_sync w = {.db = f->db,
			       .forge = forge,
			       .removals = -1,
			       .report = log_change,
			       .arg = (void *)forge};
	struct forge_sync_result came = {};
	int rc = open_client(f, a, o, forge, &came.why), stored;

	if (rc == 0) {
		w.fetch = o->fetch;
		rc = await_forge_sync(a, &w, &came);
	}
	if (rc == -ECANCELED)
		return -ECANCELED;
	metric_add(M_KEEPER_FORGE_ADDED, (int64_t)came.added);
	metric_add(M_KEEPER_FORGE_CHANGED, (int64_t)came.changed);
	metric_add(M_KEEPER_FORGE_REMOVED, (int64_t)came.removed);
	log_result(o, forge, rc, &came);
	o->used_at = clock_now_ms(); /* the cached pages must outlast an hourly rate limit */
	if (rc == 0)
		log_warnings(o, came.warnings);
	stored = await_forge_sync_record(f->db, a, forge, &came, rc);
	return rc < 0 ? await_forge_reschedule(f->db, forge->organization, retry_delay(o))
		      : stored;
}

/* Syncs the next organization that is due. Returns 1 if another may be due. */
static int await_sync_next(struct forge_job *f)
{
	const char *path = settings()->keeper_forges;
	struct arena *a = arena_new();
	struct forge_list list;
	const char **login;
	char file_error[WHY_MAX] = "";
	int rc = await_forge_list(f->db, a, &list), reported;
	bool missing = list.file_rc == -ENOENT;

	if (rc < 0) {
		arena_free(a);
		return rc;
	}
	if (list.file_rc < 0)
		format_label(file_error, path, list.file_error);
	if (list.file_rc < 0 && strcmp(file_error, f->file_error) != 0)
		log_warn("cannot load the list of forges; forge sync is not running",
			 "why=\"%s\"", file_error);
	memcpy(f->file_error, file_error, sizeof(file_error));
	login = arena_alloc(a, (list.count + 1) * sizeof(*login));
	for (size_t i = 0; i < list.count; i++)
		login[i] = list.at[i].organization;
	rc = list.count == 0 ? 0
			     : await_forge_claim_next(f->db, f->keeper, login, list.count,
						      settings()->keeper_forge_interval);
	if (rc > 0) {
		rc = await_sync_one(f, a, &list.at[rc - 1]);
		rc = rc < 0 ? rc : 1;
	}
	evict_clients(f, &list);
	update_metrics(f);
	problem_set(PROBLEM_FORGE_LIST_MISSING, missing ? file_error : NULL);
	/* Also after a sync, because the next one may always be due. */
	reported = rc < 0 ? rc
			  : await_forge_problems_report(f->db, login, list.count,
							missing ? "" : file_error);
	f->listed = list.count > 0 || reported < 0;
	arena_free(a);
	return reported < 0 ? reported : rc;
}

static void free_clients(void *state)
{
	struct forge_job *f = state;

	while (f->first != NULL) {
		struct organization *next = f->first->next;

		free_organization(f->first);
		f->first = next;
	}
}

int await_forge_job(struct job *job)
{
	struct forge_job *f = job_state(job, sizeof(*f));
	int rc;

	if (settings()->keeper_forges[0] == '\0' && !f->listed &&
	    !await_job_has_work(job, WORK_GITHUB))
		return 0;
	if (f->db == NULL) {
		f->db = job->keeper->db;
		f->keeper = job->keeper->lease.incarnation;
		f->outgoing = job->keeper->outgoing;
		job->cleanup = free_clients;
	}
	rc = await_sync_next(f);
	if (f->failed[0] != '\0')
		job_note_error(job, f->failed);
	return rc;
}
