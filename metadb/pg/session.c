/*
 * The role's settings are not enough: a restored database has lost them, and behind a pooler, a
 * session has whatever its previous client has set. Settings that are made through a pooler end
 * with the transaction, so they do not affect other clients.
 *
 * Applying them costs more than a lookup, so lookups skip that while the sampled sessions have
 * the role's settings. A wrong setting can slow a single read or make it fail, but cannot
 * change its result. After such a failure, the work is retried with `fallback`. These lookups
 * have no statement_timeout: their deadline closes the connection, and the server then ends
 * them because of client_connection_check_interval.
 *
 * Statements are prepared through a pooler only if the probe finds that PgBouncer has renamed
 * one, which proves that PgBouncer tracks them. Explicit transactions cannot be retried, so
 * they do not depend on that. The probe also detects a direct connection: its session has the
 * process ID that was announced at login, whereas PgBouncer announces a random number.
 */
#include "metadb/pg/session.h"

#include <string.h>

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"

/* Between checks of the database behind a pooler. Replacing a server takes longer. */
constexpr int RECHECK_MS = 100;
/* Between probes of a pooler, and between those that follow a negative result. */
constexpr int PROBE_MS = 60000;
constexpr int PROBE_AGAIN_MS = 5000;
/* How long a fallback is listed as a problem after a probe has found it. */
constexpr int PROBLEM_MS = 20000;

#define BIT(step) (1U << (step))

/*
 * schema/settings.sql explains the planner settings. The only sign of a commit that has missed
 * the synchronous standby is a warning, which client_min_messages could suppress.
 */
#define SETTINGS(X)                                     \
	X("idle_in_transaction_session_timeout", "60s") \
	X("client_connection_check_interval", "0")      \
	X("enable_seqscan", "off")                      \
	X("jit", "off")                                 \
	X("plan_cache_mode", "force_generic_plan")      \
	X("synchronous_commit", "on")                   \
	X("client_min_messages", "warning")
/* The server ends the session of a vanished client after a minute, instead of two hours. */
#define TCP_SETTINGS(X)                    \
	X("tcp_keepalives_idle", "30")     \
	X("tcp_keepalives_interval", "10") \
	X("tcp_keepalives_count", "3")     \
	X("tcp_user_timeout", "60000")
#define AS_OPTION(name, value) " -c " name "=" value
#define AS_CALL(name, value)   ", set_config('" name "', '" value "', true)"

/* Unlike SET TRANSACTION, this form causes no warning outside BEGIN. It must come first. */
#define SET_ISOLATION "SET transaction_isolation = 'read committed'"
/* NULL selects the role's default. A working path stays, because the pooler may have set it. */
#define RESTORE_SEARCH_PATH                               \
	"CASE WHEN to_regclass('registry_mode') IS NULL " \
	"THEN set_config('search_path', NULL, true) END"
/* Processes report themselves under this name. A name from the URL stays. */
#define RESTORE_NAME                      \
	"set_config('application_name', " \
	"replace(current_setting('application_name'), '" PG_SHARED_NAME "', $2), true), "
/* It must precede the calls that change these settings. */
#define HAS_ROLE_SETTINGS                                                              \
	"to_regclass('registry_mode') IS NOT NULL AND current_setting('jit') = 'off' " \
	"AND current_setting('enable_seqscan') = 'off' "                               \
	"AND current_setting('plan_cache_mode') = 'force_generic_plan' "               \
	"AND current_setting('default_transaction_isolation') = 'read committed' "     \
	"AND current_setting('client_connection_check_interval') <> '0'"

static const char *const preamble_sql[] = {
	[PG_ISOLATION] = SET_ISOLATION,
	[PG_SETTINGS] = ("SELECT " HAS_ROLE_SETTINGS
			 ", set_config('statement_timeout', $1, true), " RESTORE_NAME
				 RESTORE_SEARCH_PATH SETTINGS(AS_CALL)),
	[PG_PROBE] = ("SELECT pg_backend_pid(), bool_and(name ^@ 'PGBOUNCER_') IS TRUE "
		      "FROM pg_prepared_statements WHERE statement = current_query()"),
	/* Removes the statements that a pooler has passed on without tracking them. */
	[PG_DEALLOCATE] = ("DO $$DECLARE n text; BEGIN FOR n IN "
			   "SELECT name FROM pg_prepared_statements "
			   "WHERE name ^@ 'packhouse_' LOOP "
			   "EXECUTE format('DEALLOCATE %I', n); END LOOP; END$$"),
	/* A division by zero aborts the pipeline without relying on a function of the schema.
	 */
	[PG_CHECK] = "SELECT 1 / count(*) FROM cluster_map",
};

void pg_session_options(const struct pg_conn_options *o, char *out, size_t size)
{
	snprintf(
		out, size,
		"-c statement_timeout=%lld -c default_transaction_isolation=read\\ committed%s",
		(long long)o->statement_timeout_ms,
		SETTINGS(AS_OPTION) TCP_SETTINGS(AS_OPTION));
}

void pg_session_begin(struct pg_session *s, const struct pg_conn_options *o,
		      const struct pg_work *w, bool in_transaction)
{
	int64_t now = clock_now_ms();
	int64_t interval = s->cannot_prepare || s->lacks_settings ? PROBE_AGAIN_MS : PROBE_MS;
	bool lookup = w->lookup && w->effect == PG_READ;

	s->repeatable = !in_transaction && !w->open_transaction && !w->fallback;
	s->named = !o->pooled || (s->repeatable && s->probed_ms != 0 && !s->cannot_prepare);
	s->preamble = BIT(PG_ISOLATION) | BIT(PG_SETTINGS);
	if (!o->pooled || w->continues)
		s->preamble = 0;
	else if (s->repeatable && (s->probed_ms == 0 || now - s->probed_ms >= interval))
		s->preamble |= BIT(PG_PROBE) | (s->direct ? 0 : BIT(PG_DEALLOCATE));
	else if (s->repeatable && lookup && !s->lacks_settings)
		s->preamble =
			w->count > 1 ? BIT(PG_ISOLATION) : 0; /* each needs a new snapshot */
	/* Behind a pooler, each transaction can get another session, even on another server. */
	if (o->cluster_uuid != NULL && !w->continues &&
	    (s->checked_ms == 0 || (o->pooled && now - s->checked_ms >= RECHECK_MS)))
		s->preamble |= BIT(PG_CHECK);
	s->pending = s->preamble;
	if (s->cannot_prepare)
		metric_inc(M_POOLER_UNPREPARED);
	if (s->lacks_settings && lookup)
		metric_inc(M_POOLER_SETTINGS);
}

void pg_session_statement(struct pg_session *s, const struct pg_conn_options *o,
			  enum pg_preamble step, struct pg_stmt *out)
{
	pg_stmt_init(out, NULL, preamble_sql[step]);
	if (step == PG_SETTINGS) {
		snprintf(s->timeout, sizeof(s->timeout), "%lld",
			 (long long)o->statement_timeout_ms);
		pg_bind_text(out, s->timeout);
		pg_bind_text(out, o->name);
	} else if (step == PG_CHECK && o->cluster_uuid[0] != '\0') {
		out->sql = "SELECT 1 / count(*) FROM cluster WHERE uuid = $1::uuid";
		pg_bind_text(out, o->cluster_uuid);
	}
}

/* A pooler's sessions can differ, so a fallback ends only after several probes without it. */
static void report_fallback(const char *address, enum problem p, bool found, int64_t *found_ms)
{
	char detail[320];

	if (found) {
		if (*found_ms == 0)
			log_info("pooler fallback began", "problem=%s server=%s hint=\"%s\"",
				 problem_catalog[p].code, address, problem_catalog[p].remedy);
		*found_ms = clock_now_ms();
		snprintf(detail, sizeof(detail), "sessions of the pooler %s lack %s", address,
			 p == PROBLEM_POOLER_UNPREPARED ? "prepared statements"
							: "the role's settings");
		problem_set_for(p, detail, PROBLEM_MS);
	} else if (*found_ms != 0 && clock_now_ms() - *found_ms > 5L * PROBE_MS) {
		log_info("pooler fallback ended", "problem=%s server=%s",
			 problem_catalog[p].code, address);
		*found_ms = 0;
	}
}

static void set_cannot_prepare(struct pg_session *s, bool cannot)
{
	report_fallback(s->endpoint->address, PROBLEM_POOLER_UNPREPARED, cannot,
			&s->endpoint->unprepared_ms);
	s->cannot_prepare = cannot;
	s->probed_ms = clock_now_ms();
}

static enum pg_preamble first_pending(const struct pg_session *s)
{
	return (enum pg_preamble)__builtin_ctz(s->pending | BIT(PG_PREAMBLE_END));
}

void pg_session_take(struct pg_session *s, PGresult *res)
{
	enum pg_preamble step = first_pending(s);
	struct pg_rows rows = {.result = res};

	/* Every transaction can detect missing settings, but only a probe clears that state. */
	if (step == PG_SETTINGS && s->repeatable &&
	    (!s->lacks_settings || (s->pending & BIT(PG_PROBE)))) {
		s->lacks_settings = !pg_bool(&rows, 0, 0);
		report_fallback(s->endpoint->address, PROBLEM_POOLER_SETTINGS_MISSING,
				s->lacks_settings, &s->endpoint->no_settings_ms);
	} else if (step == PG_PROBE) {
		s->direct = pg_int(&rows, 0, 0) == s->announced_pid;
		set_cannot_prepare(s, !s->direct && !pg_bool(&rows, 0, 1));
	} else if (step == PG_CHECK) {
		s->checked_ms = clock_now_ms();
	}
	s->pending &= ~BIT(step);
}

bool pg_session_recover(struct pg_session *s, const struct pg_conn_options *o,
			const char *sqlstate)
{
	if (first_pending(s) == PG_ISOLATION) /* revalidating it may have taken a snapshot */
		return s->named;
	if (first_pending(s) == PG_PROBE || first_pending(s) == PG_DEALLOCATE) {
		set_cannot_prepare(s, true);
		return true;
	}
	/* These come from search_path, from statement_timeout, and from SERIALIZABLE on a
	 * standby. */
	if (!o->pooled || !s->repeatable || (s->preamble & BIT(PG_SETTINGS)) ||
	    (strncmp(sqlstate, "42", 2) != 0 && strcmp(sqlstate, "57014") != 0 &&
	     strcmp(sqlstate, "0A000") != 0))
		return false;
	s->lacks_settings = true; /* reported only if the next probe confirms it */
	s->probed_ms = clock_now_ms();
	return true;
}

const char *pg_session_mismatch(const struct pg_session *s, const char *sqlstate)
{
	if (first_pending(s) != PG_CHECK)
		return NULL;
	if (strcmp(sqlstate, "42P01") == 0)
		return "the primary database lacks the registry's tables";
	if (strcmp(sqlstate, "22012") == 0)
		return "the primary database is new, or belongs to another registry";
	return NULL;
}
