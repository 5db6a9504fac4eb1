/* The members of a pool, for the files of this directory. */
#pragma once

#include "metadb/pg/pool.h"
#include "metadb/pg/survey.h"

#define PG_ORPHANS_MAX 16

struct pg_write_gate {
	enum { GATE_UNUSED, GATE_OPEN, GATE_CHECKING, GATE_CLOSED } state;
	struct pg_job probe;
	struct pg_stmt stmt;
	int64_t next_probe_ms;
	int64_t closed_ms;
	int abandoned; /* sessions whose writes have timed out, and which may still exist */
};

struct pg_preemption {
	struct timer timer;
	struct pg_job job;
	struct pg_stmt stmt;
};

struct pg_slot {
	struct pg_pool *pool;
	struct pg_conn *conn;
	struct pg_job *job;    /* the job that runs on it, or holds it */
	struct pg_group group; /* while `job` runs: that job, and those that run with it */
	bool up;
	bool established; /* as up, until on_state() says that it is closed */
	bool unsuitable;  /* its server is read-only, or lacks the registry */
	bool retired;	  /* closed because nobody needs it */
	int64_t busy_ms;  /* since the last pg_pool_close_spare() */
	/* verify.c */
	struct pg_job verification;
	int64_t verified_ms; /* 0: not yet */
	unsigned generation; /* of the lineage, at that time */
	unsigned orphans;    /* of the pool, when the verification began */
	int64_t session;
	bool current;  /* its server was the latest primary */
	bool rejected; /* it must run no other job */
};

struct pg_pool {
	struct loop *loop;
	struct pg_conn_options options;
	int64_t timeout_ms;
	struct pg_servers *servers;
	struct pg_watchdog *watchdog; /* NULL behind a pgbouncer */
	struct pg_write_gate gate;
	struct pg_preemption preemption;
	struct pg_lineage lineage;
	struct pg_survey *survey;	/* NULL in a standby's pool */
	int64_t orphan[PG_ORPHANS_MAX]; /* the latest sessions that may have outlived their
					   connections */
	unsigned orphans;
	unsigned rejections; /* consecutive connections to a former or foreign primary */
	int64_t cut_ms;	     /* when a connection last stopped acknowledging packets */
	struct timer check;
	struct timer idle;
	TAILQ_HEAD(, pg_job) queue;
	struct timer tick;
	struct timer gather; /* ends the wait of jobs that gather for a group */
	struct deferred look;
	int64_t next_attempt_ms;
	int64_t ticks;	    /* so far */
	int64_t down_since; /* the tick at which the last connection was lost */
	int64_t down_ms;    /* the same on the clock */
	int64_t answered_ms;
	int64_t backoff_ms;
	int64_t startup_end_ms;
	int64_t dispatched_ms;
	bool starved; /* at dispatched_ms, a job could not start for lack of a connection */
	int64_t starved_ms;
	uint64_t reconnects;
	bool tried; /* the first attempt to connect has ended */
	bool unreachable;
	/* Since when connections succeed but are useless, or 0: a pooler's server does not
	 * respond, or `foreign` is set. */
	int64_t unusable_ms;
	bool foreign;
	bool was_up;
	bool logged_down; /* the outage was logged; once is enough */
	bool quiet;	  /* see pg_pool_set_quiet() */
	bool closing;
	bool shut_down; /* how the last connection ended */
	char why[512];
	char last_error[512];
	int64_t last_error_ms;
	int count;
	struct pg_slot slot[] __attribute__((counted_by(count)));
};

static inline int slots_up(const struct pg_pool *p)
{
	int n = 0;

	for (int i = 0; i < p->count; i++)
		n += p->slot[i].up;
	return n;
}

static inline bool may_share(const struct pg_job *a, const struct pg_job *b)
{
	return a->group != PG_GROUP_NONE && a->group == b->group &&
	       a->caller.id == b->caller.id;
}

/* Sets the text of pg_pool_last_error(). */
void pg_pool_note_error(struct pg_pool *p, const char *why);

/* Returns the queued job that should start next, or NULL. */
struct pg_job *pg_schedule_next(struct pg_pool *p);

/* May a write start? The first call makes the gate check. */
bool pg_gate_admits(struct pg_pool *p);
/* Holds writes back until a check has found no stuck commit. */
void pg_gate_suspect(struct pg_pool *p);
/* Starts a check if one is due. */
void pg_gate_poll(struct pg_pool *p);

void pg_preempt_init(struct pg_pool *p);
/* Call it when preemptible work starts. */
void pg_preempt_watch(struct pg_pool *p);

/* Occupies an idle connection with its verification, and returns true, if one is due. */
bool pg_verify_start(struct pg_slot *slot);
/* Takes note of any response. For a former primary, it sets w->foreign. */
void pg_verify_response(struct pg_slot *slot, struct pg_work *w);
void pg_verify_closed(struct pg_slot *slot);
