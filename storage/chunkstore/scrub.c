/*
 * Scrub reads and verifies the log with two cursors, at most one segment a call.
 *
 *   segments:  3      4      7      8      9
 *             |####| |####| |####| |####| |##    |
 *                           ↑               ↑  ↑
 *                           next        fresh  target
 *
 * `next` passes over all segments again and again, in proportion to time: after half of a
 * pass's time it has read half of the segments. `fresh` follows the end of the log, so that new
 * data is verified soon; `target` is the end of the log when `fresh` last set out. `next`
 * counts in segments, `fresh` and `target` are positions.
 *
 * The state is stored in the small file "scrub", a line of text. Without it `fresh` reads
 * everything once more.
 *
 * A segment that cannot be read does not hold up the others: it is left for the next pass.
 *
 * The walk over a segment does not find a copy whose header is damaged. Then the segment has
 * more live bytes than were seen, and the missing entries are looked up in the index.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "storage/chunkstore/copy_check.h"

constexpr size_t READ_AHEAD = 1 << 20;
constexpr int FRESH_SECONDS = 6 * 3600;
constexpr int SAVE_SECONDS = 60;
#define STATE_FILE     "scrub"
constexpr int STATE_TEXT_MAX = 200;
#define STATE_FORMAT   "scrub 1 %lld %llu %llu %llu %lld\n"

struct scrub {
	int64_t began; /* the pass */
	uint64_t next; /* segments before it are done in this pass */
	struct log_position fresh, target;
	int64_t fresh_at; /* when fresh last set out */
	int64_t saved_at;
};

struct reading {
	struct chunkstore *s;
	const struct maintenance_hooks *hooks;
	struct maintenance_report *out;
	struct cursor cursor;
	uint64_t reported, seen;
};

static bool place_before(const struct log_position *a, const struct log_position *b)
{
	return a->segment != b->segment ? a->segment < b->segment : a->offset < b->offset;
}

static void load(struct chunkstore *s, int64_t now)
{
	struct scrub *scrub = s->scrub = xcalloc(1, sizeof(*scrub));
	unsigned long long next, segment, offset;
	char text[STATE_TEXT_MAX + 1];
	long long began, fresh_at;
	size_t len;

	scrub->began = scrub->saved_at = now;
	if (s->disk->ops->load(s->disk, STATE_FILE, text, STATE_TEXT_MAX, &len) < 0)
		return;
	text[len] = '\0';
	if (sscanf(text, STATE_FORMAT, &began, &next, &segment, &offset, &fresh_at) != 5)
		return;
	scrub->began = began;
	scrub->next = next;
	scrub->fresh = (struct log_position){segment, offset & ~(uint64_t)(LOG_PAGE - 1)};
	scrub->target = scrub->fresh;
	scrub->fresh_at = fresh_at;
}

static void save(struct chunkstore *s, int64_t now)
{
	struct scrub *scrub = s->scrub;
	char text[STATE_TEXT_MAX];
	int len, rc;

	if (now - scrub->saved_at < SAVE_SECONDS)
		return;
	len = snprintf(text, sizeof(text), STATE_FORMAT, (long long)scrub->began,
		       (unsigned long long)scrub->next,
		       (unsigned long long)scrub->fresh.segment,
		       (unsigned long long)scrub->fresh.offset, (long long)scrub->fresh_at);
	rc = s->disk->ops->save(s->disk, STATE_FILE, text, (size_t)len);
	if (rc < 0)
		log_warn("cannot save the scrub progress", "reason=\"%s\"", err_text(rc));
	scrub->saved_at = now;
}

void chunkstore_scrub_free(struct chunkstore *s)
{
	free(s->scrub);
}

/* --- reading a piece of a segment ----------------------------------------------------- */

static int check_copy(void *arg, const struct index_entry *e)
{
	struct reading *r = arg;
	const unsigned char *bytes;
	int rc = chunkstore_verify_copy(&r->cursor, e, &bytes);

	if (rc == ERR_CORRUPT)
		chunkstore_report_bad(r->s, r->hooks, e, r->out);
	else if (rc < 0)
		return rc;
	if (rc == 0) {
		r->out->checked++;
		r->out->checked_bytes += record_size(e->len);
	}
	return chunkstore_throttle(r->hooks, &r->cursor, &r->reported) ? 0 : -ECANCELED;
}

static int check_record(struct reading *r, const struct record *record)
{
	struct index_entry e;
	int rc = 0;

	if (record->type == RECORD_PUT && chunkstore_is_live(r->s, record, &e, &rc)) {
		r->seen += record_size(record->len);
		rc = check_copy(r, &e);
	}
	if (rc == 0 && !chunkstore_throttle(r->hooks, &r->cursor, &r->reported))
		rc = -ECANCELED;
	return rc;
}

/* Verify [from, to) of a segment. A whole segment is also compared with its count of live
 * bytes. */
static int read_segment(struct chunkstore *s, const struct maintenance_hooks *hooks,
			struct maintenance_report *out, struct segment *segment, uint64_t from,
			uint64_t to)
{
	struct reading r = {.s = s, .hooks = hooks, .out = out};
	bool whole = from == SEGMENT_START && to == segment->end && segment != s->open;
	struct record record;
	int rc;

	failpoint(FP_SCRUB_SEGMENT);
	rc = cursor_open(&r.cursor, segment, from, to, READ_AHEAD);
	while (rc == 0 && cursor_next(&r.cursor, &record))
		rc = check_record(&r, &record);
	if (rc == 0 && whole && segment->live > r.seen)
		rc = chunkstore_entries_of(s, segment, check_copy, &r);
	cursor_fini(&r.cursor);
	return rc;
}

/* --- which piece ---------------------------------------------------------------------- */

/* Hold the first segment from `id` on, or NULL. */
static struct segment *hold_from(struct chunkstore *s, uint64_t id)
{
	struct segment *found = NULL;

	pthread_rwlock_rdlock(&s->segments.lock);
	for (size_t i = segment_table_index(&s->segments, id); i < s->segments.count && !found;
	     i++) {
		struct segment *segment = s->segments.all[i];

		if (!segment->retired)
			found = segment;
	}
	if (found)
		found->holders++;
	pthread_rwlock_unlock(&s->segments.lock);
	return found;
}

static struct log_position end_of_log(struct chunkstore *s)
{
	struct log_position end = {};

	pthread_rwlock_rdlock(&s->segments.lock);
	if (s->segments.count > 0) {
		const struct segment *newest = s->segments.all[s->segments.count - 1];

		end = (struct log_position){newest->super.segment, newest->end};
	}
	pthread_rwlock_unlock(&s->segments.lock);
	return end;
}

/* 1: read a piece; 0: there is nothing new to read. */
static int scrub_fresh(struct chunkstore *s, const struct maintenance_hooks *hooks, int64_t age,
		       int64_t now, struct maintenance_report *out)
{
	int64_t wait = age / 4 < FRESH_SECONDS ? age / 4 : FRESH_SECONDS;
	struct scrub *scrub = s->scrub;
	struct segment *segment;
	uint64_t from, to;
	int rc;

	if (!place_before(&scrub->fresh, &scrub->target)) {
		if (now - scrub->fresh_at < wait && now >= scrub->fresh_at)
			return 0;
		scrub->fresh_at = now;
		scrub->target = end_of_log(s);
		if (!place_before(&scrub->fresh, &scrub->target))
			return 0;
	}
	segment = hold_from(s, scrub->fresh.segment);
	if (!segment || segment->super.segment > scrub->target.segment) {
		segment_release(segment);
		scrub->fresh = scrub->target;
		return 0;
	}
	from = to = SEGMENT_START;
	if (segment->super.segment == scrub->fresh.segment &&
	    scrub->fresh.offset > SEGMENT_START)
		from = scrub->fresh.offset;
	to = segment->end;
	if (segment->super.segment == scrub->target.segment && scrub->target.offset < to)
		to = scrub->target.offset;
	rc = from < to ? read_segment(s, hooks, out, segment, from, to) : 0;
	if (rc == -ECANCELED)
		; /* stopped: read the same piece again */
	else if (segment->super.segment == scrub->target.segment)
		scrub->fresh = scrub->target;
	else
		scrub->fresh = (struct log_position){segment->super.segment + 1, 0};
	segment_release(segment);
	return rc < 0 ? rc : 1;
}

/* Is the pass behind schedule? */
static bool behind(struct chunkstore *s, int64_t window, int64_t now)
{
	const struct scrub *scrub = s->scrub;
	double all, done;

	pthread_rwlock_rdlock(&s->segments.lock);
	all = (double)s->segments.count;
	done = (double)segment_table_index(&s->segments, scrub->next);
	pthread_rwlock_unlock(&s->segments.lock);
	return done * (double)window <= all * (double)(now - scrub->began);
}

/* 1: read a segment; 0: the pass is on schedule, or it is over and the next one has not
 * begun. */
static int scrub_all(struct chunkstore *s, const struct maintenance_hooks *hooks, int64_t age,
		     int64_t now, struct maintenance_report *out)
{
	int64_t window = age * 3 / 4;
	struct scrub *scrub = s->scrub;
	struct segment *segment = hold_from(s, scrub->next);
	int rc;

	if (!segment) {
		if (scrub->next == 0 || now - scrub->began < window)
			return 0;
		scrub->began = now;
		scrub->next = 0;
		out->passes++;
		return 1;
	}
	if (!behind(s, window, now)) {
		segment_release(segment);
		return 0;
	}
	rc = read_segment(s, hooks, out, segment, SEGMENT_START, segment->end);
	if (rc != -ECANCELED)
		scrub->next = segment->super.segment + 1;
	segment_release(segment);
	return rc < 0 ? rc : 1;
}

int chunkstore_scrub(struct chunkstore *s, const struct maintenance_hooks *hooks, int64_t age_s,
		     int64_t now_s, struct maintenance_report *out)
{
	int rc;

	if (s->poisoned)
		return ERR_POISONED;
	if (!s->scrub)
		load(s, now_s);
	/* The clock went back. */
	if (s->scrub->began > now_s)
		s->scrub->began = now_s;
	if (s->scrub->saved_at > now_s)
		s->scrub->saved_at = now_s;
	rc = scrub_fresh(s, hooks, age_s, now_s, out);
	if (rc == 0)
		rc = scrub_all(s, hooks, age_s, now_s, out);
	if (rc > 0)
		save(s, now_s);
	return rc;
}
