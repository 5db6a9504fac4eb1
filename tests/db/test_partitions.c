/* What is due: debts and stamps, two keepers, what waits, lost blobs. */
#include <stdio.h>
#include <string.h>

#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/moves.h"
#include "metadb/cluster/partitions.h"
#include "metadb/core/pg_tx.h"
#include "metadb/registry/blobs.h"
#include "tests/db/harness.h"

static struct actor alice;

static int64_t await_due_count(void)
{
	return await_h_int("SELECT count(*) FROM partition_owes");
}

/* Of a node that is down. With so many others nothing is tried every some seconds. */
static void await_many_wait(void)
{
	await_h_sql("SELECT partitions_due(ARRAY(SELECT generate_series(9000, 9200)::smallint),"
		    " 900, false)");
}

/* An hour: no lease ends while this runs. */
static int await_claim(struct arena *a, const uint16_t *up, size_t count,
		       struct partition_claim **out)
{
	return await_partitions_claim(h_db, a, up, count, 4, 3600000, 1, out);
}

H_TEST(makes_a_user)
{
	alice.account_id = await_h_user("alice");
}

H_TEST(a_debt_is_paid_under_the_stamp_that_was_seen)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;
	struct partition_claim *again;
	uint16_t up[] = {3};

	assert_int_equal(await_partition_due(h_db, 77, 3), 0);
	assert_int_equal(await_claim(a, NULL, 0, &claim), 0); /* the node is down */
	assert_int_equal(await_claim(a, up, 1, &claim), 1);
	assert_int_equal(claim->part, 77);
	assert_int_equal(claim->node, 3);
	assert_int_equal(await_claim(a, up, 1, &again), 0); /* somebody works on it */
	/* a new debt while the nodes are asked */
	assert_int_equal(await_partition_due(h_db, 77, 3), 0);
	claim->verdict = PARTITION_CLEAN;
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_due_count(), 1);
	assert_int_equal(await_claim(a, up, 1, &claim), 1); /* at once */
	claim->verdict = PARTITION_CLEAN;
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_due_count(), 0);
	arena_free(a);
}

H_TEST(what_was_mended_comes_again_at_once_and_trouble_later)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;
	uint16_t up[] = {3};

	assert_int_equal(await_partition_due(h_db, 5, 3), 0);
	assert_int_equal(await_claim(a, up, 1, &claim), 1);
	claim->verdict = PARTITION_REPAIRED;
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	/* more to copy than in one go, however often */
	await_h_sql("UPDATE partition_owes SET tries = 9");
	assert_int_equal(await_claim(a, up, 1, &claim), 1);
	claim->verdict = PARTITION_GOES_ON;
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_claim(a, up, 1, &claim), 1);
	await_many_wait();
	await_h_sql("UPDATE partition_owes SET tries = 9"); /* minutes */
	claim->verdict = PARTITION_RETRY_LATER;
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_claim(a, up, 1, &claim), 0);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* How many partitions wait for longer than that, in seconds. */
static int64_t await_waiting(const char *seconds)
{
	char sql[200];

	snprintf(sql, sizeof(sql),
		 "SELECT count(*) FROM partition_owes "
		 "WHERE not_before > clock_timestamp() + interval '%s s'",
		 seconds);
	return await_h_int(sql);
}

/* These partitions were tried often, and have to wait for minutes. */
static void await_trouble(struct arena *a, size_t count)
{
	struct partition_claim *claim;
	uint16_t part[300] = {};

	for (size_t i = 0; i < count; i++)
		part[i] = (uint16_t)i;
	assert_int_equal(await_partitions_due(h_db, part, count, 0, false), 0);
	await_h_sql("UPDATE partition_owes SET tries = 9");
	assert_int_equal(
		await_partitions_claim(h_db, a, NULL, 0, (unsigned)count, 3600000, 1, &claim),
		count);
	for (size_t i = 0; i < count; i++)
		claim[i].verdict = PARTITION_RETRY_LATER;
	assert_int_equal(await_partitions_finish(h_db, claim, count), 0);
}

/* One more cannot be a burden, and whatever it waits for may be over. */
H_TEST(a_few_in_trouble_are_tried_every_some_seconds)
{
	struct arena *a = arena_new();

	await_trouble(a, 20);
	assert_int_equal(await_waiting("10"), 0);
	await_h_sql("DELETE FROM partition_owes");
	await_trouble(a, 300);
	assert_int_equal(await_waiting("10"), 300);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* Neither what waits nor what is tried at this moment waits for minutes. */
H_TEST(trouble_is_over_when_a_daemon_is_back)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;

	await_trouble(a, 300);
	await_h_sql("UPDATE partition_owes SET not_before = now() WHERE part = 7");
	assert_int_equal(await_claim(a, NULL, 0, &claim), 1);
	assert_int_equal(await_partitions_retry(h_db), 0);
	assert_int_equal(await_waiting("0"), 1); /* still claimed */
	claim->verdict = PARTITION_RETRY_LATER;
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_waiting("10"), 0);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* Whatever it was: it may be over for the others, too. */
H_TEST(what_is_whole_after_long_gives_others_their_turn)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;

	await_trouble(a, 300);
	await_h_sql("UPDATE partition_owes SET not_before = now() WHERE part = 7");
	for (int turn = 1; turn <= 2; turn++) {
		int rc = await_claim(a, NULL, 0, &claim);

		assert_int_equal(rc, turn == 1 ? 1 : 4);
		for (int i = 0; i < rc; i++)
			claim[i].verdict = PARTITION_CLEAN;
		assert_int_equal(await_partitions_finish(h_db, claim, (size_t)rc), 0);
		assert_int_equal(await_waiting("0"), 299 - 64 * turn);
	}
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* Or a daemon that is down for an hour slows the comparison of everything else. */
H_TEST(a_claim_does_not_read_past_what_is_not_due)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);

	await_h_sql("SELECT partitions_due(ARRAY(SELECT generate_series(0, 16383)::smallint), "
		    "n, n > 0) FROM unnest('{0,9}'::int[]) AS n");
	assert_int_equal(await_pg_begin(tx), 0);
	await_h_cheap(tx, "SELECT FROM partitions_claim('{3}', 16, '1 min', 7)", 16, 100);
	assert_int_equal(await_pg_commit(tx), 0);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* Whoever was faster saw the partition before the slower one's copy was made: not whole for
 * sure. */
H_TEST(what_was_mended_comes_again_though_somebody_paid)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;
	uint16_t up[] = {3};

	for (int verdict = PARTITION_CLEAN; verdict <= PARTITION_RETRY_LATER; verdict++) {
		assert_int_equal(await_partition_due(h_db, 5, 3), 0);
		assert_int_equal(await_claim(a, up, 1, &claim), 1);
		await_h_sql("DELETE FROM partition_owes");
		claim->verdict = (enum partition_verdict)verdict;
		assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
		assert_int_equal(await_due_count(), verdict != PARTITION_CLEAN);
	}
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

H_TEST(debts_come_before_sweeps)
{
	uint16_t part[] = {1, 2, 3, 4, 5, 6};
	struct arena *a = arena_new();
	struct partition_claim *claim;

	assert_int_equal(await_partitions_due(h_db, part, 6, 0, false), 0);
	assert_int_equal(await_partitions_due(h_db, part + 5, 1, 0, true), 0);
	assert_int_equal(await_due_count(), 6);
	assert_int_equal(await_partitions_claim(h_db, a, NULL, 0, 1, 60000, 1, &claim), 1);
	assert_int_equal(claim->part, 6);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

struct keeper {
	int claimed;
};

static void claim_all(void *arg)
{
	struct keeper *k = arg;
	struct arena *a = arena_new();
	struct partition_claim *claim;
	int rc;

	while ((rc = await_claim(a, NULL, 0, &claim)) > 0) {
		k->claimed += rc;
		for (int i = 0; i < rc; i++)
			claim[i].verdict = PARTITION_CLEAN;
		assert_int_equal(await_partitions_finish(h_db, claim, (size_t)rc), 0);
	}
	assert_int_equal(rc, 0);
	arena_free(a);
}

H_TEST(two_keepers_share)
{
	struct keeper keeper[3] = {{}, {}, {}};
	uint16_t part[200];

	for (size_t i = 0; i < 200; i++)
		part[i] = (uint16_t)i;
	assert_int_equal(await_partitions_due(h_db, part, 200, 0, false), 0);
	await_h_all(claim_all, keeper, sizeof(keeper[0]), 3);
	assert_int_equal(keeper[0].claimed + keeper[1].claimed + keeper[2].claimed, 200);
	assert_int_equal(await_due_count(), 0);
}

static int await_claim_by(struct arena *a, int64_t keeper, struct partition_claim **out)
{
	return await_partitions_claim(h_db, a, NULL, 0, 10, 3600000, keeper, out);
}

static int await_beat(int64_t keeper, const char *place)
{
	return await_keeper_heartbeat(h_db, keeper, place, 3600000);
}

/* Makes a partition due, which that keeper claims. */
static void await_claimed(struct arena *a, int64_t keeper, struct partition_claim **out)
{
	uint16_t part = 7;

	assert_int_equal(await_partitions_due(h_db, &part, 1, 0, false), 0);
	assert_int_equal(await_claim_by(a, keeper, out), 1);
}

H_TEST(a_keeper_renews_its_claim_until_the_partition_is_queued_again)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;
	const int64_t *lost;
	uint16_t part = 7, node = 3;

	await_claimed(a, 1, &claim);
	await_h_sql("UPDATE partition_owes SET not_before = now()");
	assert_int_equal(await_claims_renew(h_db, a, 2, &part, 1, &lost), 1);
	assert_int_equal(await_claims_renew(h_db, a, 1, &part, 1, &lost), 0);
	assert_int_equal(await_other_claimants(h_db, 1), 0);
	assert_int_equal(await_other_claimants(h_db, 2), 1);
	assert_int_equal(await_partition_due(h_db, part, node), 0);
	assert_int_equal(await_partitions_claim(h_db, a, &node, 1, 4, 60000, 2, &claim), 0);

	assert_int_equal(await_partitions_due(h_db, &part, 1, 0, false), 0);
	assert_int_equal(await_claims_renew(h_db, a, 1, &part, 1, &lost), 1);
	assert_int_equal(lost[0], part);
	assert_int_equal(await_partitions_claim(h_db, a, &node, 1, 4, 60000, 2, &claim), 2);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

H_TEST(a_keeper_in_the_place_of_a_dead_one_ends_its_claims)
{
	struct arena *a = arena_new();
	struct partition_claim *late;
	struct partition_claim *claim;

	assert_int_equal(await_beat(1, "here"), 0);
	assert_int_equal(await_beat(2, "there"), 0);
	await_claimed(a, 1, &late);
	assert_int_equal(await_beat(1, "here"), 0);
	assert_int_equal(await_beat(2, "there"), 0);
	assert_int_equal(await_claim_by(a, 2, &claim), 0); /* it lives */
	assert_int_equal(await_beat(3, "here"), 1);
	assert_int_equal(await_claim_by(a, 2, &claim), 1);
	assert_int_equal(await_beat(3, "here"), 0); /* another's now */
	assert_int_equal(await_h_int("SELECT sum(incarnation)::bigint FROM keeper"), 5);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* It stood still and goes on: what it claimed somebody else has claimed meanwhile. */
H_TEST(a_silent_keeper_is_dead_until_it_beats)
{
	struct arena *a = arena_new();
	struct partition_claim *late;
	struct partition_claim *claim;

	assert_int_equal(await_beat(1, "aside"), 0);
	await_claimed(a, 1, &late);
	await_h_sql("UPDATE keeper SET beat_at = now() - interval '2 hours'");
	assert_int_equal(await_beat(2, "there"), 1);
	assert_int_equal(await_h_int("SELECT sum(incarnation)::bigint FROM keeper"), 2);
	assert_int_equal(await_claim_by(a, 2, &claim), 1);
	late->verdict = PARTITION_CLEAN;
	assert_int_equal(await_partitions_finish(h_db, late, 1), 0);
	claim->verdict = PARTITION_REPAIRED; /* of what the late one had seen whole */
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_due_count(), 1);
	assert_int_equal(await_beat(1, "aside"), 0);
	assert_int_equal(await_claim_by(a, 1, &claim), 1);
	assert_int_equal(await_beat(2, "there"), 0);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* Its statement was under way when it died, or it was taken for dead and does not know yet. */
H_TEST(a_claim_without_a_keeper_is_none)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;

	await_claimed(a, 4, &claim);
	assert_int_equal(await_claim_by(a, 2, &claim), 0);
	assert_int_equal(await_beat(2, "there"), 1);
	assert_int_equal(await_claim_by(a, 2, &claim), 1);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

H_TEST(trouble_waits_though_its_keeper_is_dead)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;

	assert_int_equal(await_beat(1, "aside"), 0);
	await_claimed(a, 1, &claim);
	claim->verdict = PARTITION_RETRY_LATER;
	await_many_wait();
	await_h_sql("UPDATE partition_owes SET tries = 9"); /* minutes */
	assert_int_equal(await_partitions_finish(h_db, claim, 1), 0);
	assert_int_equal(await_beat(5, "aside"), 0);
	assert_int_equal(await_claim_by(a, 5, &claim), 0);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

/* The version before knows no incarnations. */
H_TEST(a_claim_of_a_keeper_that_never_beats_has_its_lease)
{
	struct arena *a = arena_new();
	struct partition_claim *claim;

	assert_int_equal(await_beat(1, "aside"), 0);
	await_claimed(a, 1, &claim);
	await_h_sql("UPDATE partition_owes SET not_before = now()"); /* a lease is over */
	assert_int_equal(
		await_h_int("SELECT count(*) FROM partitions_claim('{}', 10, '1 hour', NULL)"),
		1);
	assert_int_equal(await_beat(5, "aside"), 0);
	assert_int_equal(await_claim_by(a, 5, &claim), 0);
	await_h_sql("UPDATE partition_owes SET not_before = now()");
	assert_int_equal(await_claim_by(a, 5, &claim), 1);
	await_h_sql("DELETE FROM partition_owes");
	await_h_sql("DELETE FROM keeper");
	arena_free(a);
}

/* Each holds its own row and looks for silent ones: none waits for another. */
static void beat_often(void *arg)
{
	const struct keeper *k = arg;

	for (int i = 0; i < 50; i++)
		assert_in_range(await_keeper_heartbeat(h_db, k->claimed, "everywhere", 0), 0,
				64);
}

H_TEST(keepers_that_end_each_other_wait_for_nobody)
{
	struct keeper keeper[4] = {{1}, {2}, {3}, {4}};
	int64_t before = await_h_int("SELECT deadlocks FROM pg_stat_database "
				     "WHERE datname = current_database()");

	await_h_all(beat_often, keeper, sizeof(keeper[0]), 4);
	assert_int_equal(await_h_int("SELECT deadlocks FROM pg_stat_database "
				     "WHERE datname = current_database()"),
			 before);
	await_h_sql("DELETE FROM keeper");
}

H_TEST(the_oldest_comparisons_become_due)
{
	await_h_sql("UPDATE partition_check SET checked_at = now() - interval '8 days' "
		    "WHERE part < 10");
	assert_int_equal(await_partitions_due_by_age(h_db, 604800000, 4), 4);
	assert_int_equal(await_partitions_due_by_age(h_db, 604800000, 100), 6);
	assert_int_equal(await_partitions_due_by_age(h_db, 604800000, 100), 0);
	assert_int_equal(await_due_count(), 10);
	await_h_sql("DELETE FROM partition_owes");
}

H_TEST(rows_are_live_dead_open_and_lost)
{
	struct package_target target = {.namespace_id = alice.account_id, .name = "open"};
	struct upload_chunk chunk = h_chunk("open");
	struct arena *a = arena_new();
	struct digest digest = h_digest("live");
	struct partition_rows rows;
	struct blob_info blob;
	struct upload u;
	uint16_t part[2];
	int64_t package = await_h_blob(alice.account_id, "live", "live");

	await_h_sql("INSERT INTO cluster_map (epoch, replicas, parts, reason) "
		    "VALUES (1, 1, '', 'test')");
	assert_int_equal(await_upload_start(h_db, &alice, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(await_upload_append(h_db, &u, &chunk, 1, "", 0, NULL), 0);
	part[0] = (uint16_t)partition_of(digest.bytes);
	part[1] = (uint16_t)partition_of(chunk.digest);
	assert_int_equal(await_partition_rows(h_db, a, part, 2,
					      &(struct chunk_range){.limit = 100}, 0, true,
					      &rows),
			 0);
	assert_int_equal(rows.count, 2);
	assert_true(rows.adopted);
	assert_int_equal(rows.last_gen, u.gen);
	assert_true(rows.skipped_from > rows.skipped_to);
	assert_int_equal(rows.epoch, 1);
	assert_int_equal(rows.open_count, 1);
	assert_int_equal(rows.open[0], u.gen);
	assert_false(rows.pair[0].dead || rows.pair[1].dead || rows.pair[0].lost);
	/* both are lost; the upload has no blob yet that could be marked */
	assert_int_equal(await_blobs_mark_lost(h_db, rows.pair, 2), 1);
	assert_int_equal(await_blobs_mark_lost(h_db, rows.pair, 2), 0);
	assert_int_equal(await_partition_rows(h_db, a, part, 2,
					      &(struct chunk_range){.limit = 100}, 0, false,
					      &rows),
			 0);
	assert_true(rows.pair[0].lost != rows.pair[1].lost);
	assert_int_equal(await_blob_find(h_db, a, package, &digest, false, &blob), 0);
	assert_true(blob.lost);
	assert_int_equal(await_blob_protect(h_db, package, &digest, &blob), ERR_NOT_FOUND);
	assert_int_equal(await_h_int("SELECT count(*) FROM audit WHERE action = 'blob.lost'"),
			 1);
	await_h_blob(alice.account_id, "live", "live"); /* pushed again */
	assert_int_equal(await_blob_protect(h_db, package, &digest, &blob), 0);
	assert_int_equal(await_partition_rows(h_db, a, part, 1,
					      &(struct chunk_range){.limit = 100}, 0, true,
					      &rows),
			 0);
	assert_int_equal(rows.count, 2);
	assert_true(rows.pair[0].dead && !rows.pair[1].dead && !rows.pair[1].lost);
	assert_int_equal(await_partition_rows(h_db, a, part, 1,
					      &(struct chunk_range){.limit = 100}, 0, false,
					      &rows),
			 0);
	assert_int_equal(rows.count, 2);
	assert_false(rows.pair[0].dead || rows.pair[0].lost);
	await_h_sql("DELETE FROM cluster_map");
	arena_free(a);
}

/* A disk came back with its chunks. */
H_TEST(a_lost_blob_is_there_again)
{
	struct digest digest = h_digest("again");
	int64_t package = await_h_blob(alice.account_id, "again", "again");
	struct partition_pair pair = {
		.gen = (uint64_t)await_h_int("SELECT max(gen) FROM blob")};
	struct arena *a = arena_new();
	struct partition_pair *chunk;
	struct blob_info blob;

	memcpy(pair.digest, digest.bytes, sizeof(pair.digest));
	assert_int_equal(await_lost_chunks(h_db, a, pair.gen, &chunk), 0);
	assert_int_equal(await_blobs_mark_lost(h_db, &pair, 1), 1);
	assert_int_equal(await_lost_chunks(h_db, a, pair.gen, &chunk), 1);
	assert_int_equal(chunk->part, partition_of(pair.digest));
	assert_memory_equal(chunk->digest, pair.digest, sizeof(pair.digest));
	assert_int_equal(await_blob_mark_found(h_db, pair.gen), 1);
	assert_int_equal(await_blob_mark_found(h_db, pair.gen), 0);
	assert_int_equal(await_blob_protect(h_db, package, &digest, &blob), 0);
	assert_int_equal(await_h_int("SELECT part FROM partition_owes"), chunk->part);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(a);
}

struct look {
	struct arena *arena;
	uint16_t part;
	struct partition_rows rows;
	int rc; /* 1: not yet */
};

static void look(void *arg)
{
	struct look *l = arg;

	l->rc = await_partition_rows(h_db, l->arena, &l->part, 1,
				     &(struct chunk_range){.limit = 100}, 0, true, &l->rows);
}

/*
 * A commit takes its gen from the uploads to the blobs while somebody reads the rows: in one
 * statement the gen is open or has its row. The lock is what the reading waits for meanwhile.
 */
H_TEST(a_gen_that_is_committed_meanwhile_is_seen)
{
	static const char commit[] =
		"SELECT status FROM upload u, upload_commit(u.id, u.version, u.package_id, "
		"ARRAY[(get_byte(sha256('moves'), 0) * 256 + get_byte(sha256('moves'), 1)) "
		"/ 4]::smallint[], ARRAY[sha256('moves')], ARRAY[5], ARRAY[1::bigint], '{}', "
		"'{}', 1::smallint, sha256('moves'), interval '1 hour') "
		"WHERE u.gen = (SELECT max(gen) FROM upload)";
	struct package_target target = {.namespace_id = alice.account_id, .name = "moves"};
	struct digest digest = h_digest("moves");
	struct look l = {
		.arena = arena_new(), .part = (uint16_t)partition_of(digest.bytes), .rc = 1};
	struct pg_tx *tx = pg_tx_new(h_db, l.arena, PG_WRITE);
	struct upload u;
	bool seen = false;

	assert_int_equal(await_upload_start(h_db, &alice, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx, "LOCK TABLE upload IN ACCESS EXCLUSIVE MODE");
	assert_int_equal(await_pg_tx(tx), 0);
	assert_non_null(task_spawn(h_loop, "look", NULL, look, &l));
	await_h_lock_wait();
	pg_tx_add(tx, commit);
	assert_int_equal(await_pg_tx(tx), 0);
	assert_int_equal(pg_int(pg_tx_rows(tx, 0), 0, 0), 0);
	assert_int_equal(await_pg_commit(tx), 0);
	while (l.rc == 1)
		assert_int_equal(await_sleep(5), 0);
	assert_int_equal(l.rc, 0);
	for (size_t i = 0; i < l.rows.open_count; i++)
		seen = seen || l.rows.open[i] == u.gen;
	for (size_t i = 0; i < l.rows.count; i++)
		seen = seen || l.rows.pair[i].gen == (uint64_t)u.gen;
	assert_true(seen);
	await_h_sql("DELETE FROM partition_owes");
	arena_free(l.arena);
}

H_TEST(pages_return_each_chunk_once_and_keep_generations_together)
{
	struct chunk_range range = {.limit = 16};
	struct arena *a = arena_new();
	struct partition_rows rows;
	size_t count = 0;

	/* One digest is in 42 blobs, and 3,000 others are twice in each of three. */
	await_h_sql("INSERT INTO chunk SELECT 900000 + g, 2 * d + n, 0, 1, 1, "
		    "int4send(d) || substr(sha256(''), 5) FROM generate_series(0, 3000) d, "
		    "generate_series(1, CASE d WHEN 0 THEN 42 ELSE 3 END) g, "
		    "generate_series(0, 1) n");
	for (int page = 0; page < 20; page++) {
		range = (struct chunk_range){.after = range.last,
					     .limit = page < 19 ? 16 : 20000};
		assert_int_equal(await_partition_rows(h_db, a, (uint16_t[]){0, 1}, 2, &range, 0,
						      true, &rows),
				 0);
		assert_int_equal(range.truncated, page < 19);
		assert_true(rows.count <= range.limit);
		count += rows.count;
		assert_true(count < 42 || count % 3 == 0);
	}
	assert_int_equal(count, 42 + 3 * 3000);
	/* A page does not read the rest of its partition. */
	await_h_sql(
		"DO $$ DECLARE i oid := 'chunk_listing'::regclass; "
		"before bigint := pg_stat_get_xact_blocks_fetched(i); BEGIN "
		"PERFORM partition_chunks('{0,1}', int4send(1500), 0, '', 0, 16); "
		"ASSERT pg_stat_get_xact_blocks_fetched(i) - before BETWEEN 1 AND 10; END $$");
	await_h_sql("DELETE FROM chunk WHERE gen BETWEEN 900000 AND 900042");
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(makes_a_user),
		cmocka_unit_test(a_debt_is_paid_under_the_stamp_that_was_seen),
		cmocka_unit_test(what_was_mended_comes_again_at_once_and_trouble_later),
		cmocka_unit_test(a_few_in_trouble_are_tried_every_some_seconds),
		cmocka_unit_test(trouble_is_over_when_a_daemon_is_back),
		cmocka_unit_test(what_is_whole_after_long_gives_others_their_turn),
		cmocka_unit_test(a_claim_does_not_read_past_what_is_not_due),
		cmocka_unit_test(what_was_mended_comes_again_though_somebody_paid),
		cmocka_unit_test(debts_come_before_sweeps),
		cmocka_unit_test(two_keepers_share),
		cmocka_unit_test(a_keeper_renews_its_claim_until_the_partition_is_queued_again),
		cmocka_unit_test(a_keeper_in_the_place_of_a_dead_one_ends_its_claims),
		cmocka_unit_test(a_silent_keeper_is_dead_until_it_beats),
		cmocka_unit_test(a_claim_without_a_keeper_is_none),
		cmocka_unit_test(trouble_waits_though_its_keeper_is_dead),
		cmocka_unit_test(a_claim_of_a_keeper_that_never_beats_has_its_lease),
		cmocka_unit_test(keepers_that_end_each_other_wait_for_nobody),
		cmocka_unit_test(the_oldest_comparisons_become_due),
		cmocka_unit_test(rows_are_live_dead_open_and_lost),
		cmocka_unit_test(a_lost_blob_is_there_again),
		cmocka_unit_test(a_gen_that_is_committed_meanwhile_is_seen),
		cmocka_unit_test(pages_return_each_chunk_once_and_keep_generations_together),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
