/* What follows from rows and lists: pulls, drops, suspects, and when a partition is whole. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/keeper/repair/compare.h"

static const uint16_t members[] = {1, 2, 3};

struct scene {
	struct arena *arena;
	struct partition_pair row[4];
	struct wire_pair copy[4][4];
	struct node_list list[4]; /* nodes 1 to 4; 4 is no member */
	int64_t open[2];
	struct compare_input in;
	struct comparison out;
};

/* Every node answered and holds nothing; no rows. */
static void scene_begin(struct scene *s)
{
	memset(s, 0, sizeof(*s));
	s->arena = arena_new();
	for (int i = 0; i < 4; i++)
		s->list[i] = (struct node_list){
			.node = (uint16_t)(i + 1), .known = true, .pair = s->copy[i]};
	s->in = (struct compare_input){.member = members,
				       .replicas = 3,
				       .pair = s->row,
				       .open = s->open,
				       .list = s->list,
				       .lists = 4};
}

static struct partition_pair *add_row(struct scene *s, unsigned char name, uint64_t gen)
{
	struct partition_pair *row = &s->row[s->in.pairs++];

	memset(row->digest, name, sizeof(row->digest));
	row->gen = gen;
	row->len = 10;
	return row;
}

static void add_copy(struct scene *s, int node, unsigned char name, uint64_t gen)
{
	struct node_list *list = &s->list[node - 1];
	struct wire_pair *copy = &list->pair[list->count++];

	memset(copy->digest, name, sizeof(copy->digest));
	copy->gen = gen;
}

static void add_copies(struct scene *s, unsigned char name, uint64_t gen)
{
	for (int node = 1; node <= 3; node++)
		add_copy(s, node, name, gen);
}

static bool whole(struct scene *s)
{
	compare(s->arena, &s->in, &s->out);
	return comparison_clean(&s->out);
}

static void nothing_and_everything_are_whole(void **)
{
	struct scene s;

	scene_begin(&s);
	assert_true(whole(&s));
	add_row(&s, 'a', 1);
	add_row(&s, 'b', 2);
	add_copies(&s, 'a', 1);
	add_copies(&s, 'b', 2);
	assert_true(whole(&s));
	assert_int_equal(s.out.copies, 6);
	/* a node that is no member may be silent, a member may not */
	s.list[3].known = false;
	assert_true(whole(&s));
	assert_false(s.out.all_known);
	s.list[1].known = false;
	assert_false(whole(&s));
	assert_int_equal(s.out.pulls, 0);
	arena_free(s.arena);
}

static void what_a_member_lacks_is_pulled(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 7);
	add_copy(&s, 2, 'a', 7);
	assert_false(whole(&s));
	assert_int_equal(s.out.pulls, 2);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(s.out.pull[i].node, i == 0 ? 1 : 3);
		assert_int_equal(s.out.pull[i].source, 2);
		assert_int_equal(s.out.pull[i].pair.gen, 7);
		assert_int_equal(s.out.pull[i].pair.len, 10);
	}
	assert_int_equal(s.out.suspects, 0);
	arena_free(s.arena);
}

/* Two nodes that do not reach each other would never settle it. */
static void another_try_asks_another_node(void **)
{
	uint16_t first;
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 7);
	add_copy(&s, 1, 'a', 7);
	add_copy(&s, 2, 'a', 7);
	assert_false(whole(&s));
	assert_int_equal(s.out.pulls, 1);
	first = s.out.pull[0].source;
	do
		s.in.turn++;
	while (s.in.turn < s.in.lists && !whole(&s) && s.out.pull[0].source == first);
	assert_int_equal(s.out.pull[0].source, 3 - first);
	arena_free(s.arena);
}

/* A foreign gen hides a loss: (a, 1) is gone everywhere, (a, 2) answers and will be purged. */
static void another_gen_is_missing_but_good_to_copy(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1);
	add_row(&s, 'a', 2)->dead = true;
	add_copy(&s, 1, 'a', 2);
	assert_false(whole(&s));
	assert_int_equal(s.out.missing, 3);
	assert_int_equal(s.out.pulls, 2); /* node 1 cannot copy from itself */
	assert_int_equal(s.out.pull[0].pair.gen, 1);
	assert_int_equal(s.out.suspects, 0);
	assert_int_equal(s.out.drops, 0);
	arena_free(s.arena);
}

static void nobody_has_it(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1);
	add_row(&s, 'b', 1)->lost = true; /* known already */
	assert_false(whole(&s));
	assert_int_equal(s.out.suspects, 1);
	assert_int_equal(s.out.suspect[0].digest[0], 'a');
	assert_int_equal(s.out.pulls, 0);
	assert_true(s.out.all_known);
	arena_free(s.arena);
}

/* Not a difference to repair: whether all other chunks of the blob are there, too, is asked
 * then. */
static void a_lost_chunk_is_there_again(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1)->lost = true;
	add_row(&s, 'b', 1)->lost = true;
	add_row(&s, 'c', 1)->dead = true;
	add_copy(&s, 4, 'b', 2);
	add_copy(&s, 4, 'c', 1);
	s.open[0] = 2;
	s.in.open_count = 1;
	assert_true(whole(&s));
	assert_int_equal(s.out.founds, 1);
	assert_int_equal(s.out.found[0].digest[0], 'b');
	arena_free(s.arena);
}

/* Garbage is what has neither a row nor an open upload. Dead pairs are the purge's. */
static void garbage_and_what_is_none(void **)
{
	struct scene s;

	scene_begin(&s);
	s.open[0] = 5;
	s.in.open_count = 1;
	add_row(&s, 'a', 4)->dead = true;
	add_copy(&s, 1, 'a', 4); /* dead */
	add_copy(&s, 1, 'a', 5); /* sent, not recorded yet */
	add_copy(&s, 1, 'b', 4); /* bytes that were never recorded, under a gen that was */
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 1);
	assert_int_equal(s.out.drop[0].node, 1);
	assert_int_equal(s.out.drop[0].pair.digest[0], 'b');
	assert_false(s.out.drop[0].extra);
	arena_free(s.arena);
}

static void suspect_replica_is_no_source_and_stays_until_replaced(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1);
	add_copies(&s, 'a', 1);
	add_copy(&s, 4, 'a', 1);
	s.copy[0][0].suspect = s.copy[3][0].suspect = true;
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 0);
	assert_int_equal(s.out.pulls, 1);
	assert_true(s.out.pull[0].node == 1 && s.out.pull[0].source != 4);
	s.copy[0][0].suspect = false;
	assert_false(whole(&s));
	assert_true(s.out.drops == 1 && s.out.drop[0].node == 4);
	arena_free(s.arena);
}

static void extras_go_when_all_members_have_theirs(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1);
	add_copy(&s, 1, 'a', 1);
	add_copy(&s, 2, 'a', 1);
	add_copy(&s, 4, 'a', 1);
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 0);
	assert_int_equal(s.out.pulls, 1);
	add_copy(&s, 3, 'a', 1);
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 1);
	assert_int_equal(s.out.drop[0].node, 4);
	assert_true(s.out.drop[0].extra);
	s.list[2].known = false; /* a silent member may have lost its replica */
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 0);
	arena_free(s.arena);
}

/* There were four members lately. */
static void spares_keep_their_copies_for_a_while(void **)
{
	static const uint16_t row[] = {1, 2, 3, 4, MAP_NODE_NONE};
	struct scene s;

	scene_begin(&s);
	s.in.member = row;
	s.in.kept_spares = 2;
	add_row(&s, 'a', 1);
	add_copies(&s, 'a', 1);
	add_copy(&s, 4, 'a', 1);
	assert_true(whole(&s));
	/* but not garbage, nor if the node is to be emptied */
	add_copy(&s, 4, 'b', 1);
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 1);
	s.in.leaving = &(struct leaving_node){.id = 4};
	s.in.leavings = 1;
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 2);
	arena_free(s.arena);
}

/* A copy moves from 3 to 4. */
static void a_target_is_full_when_it_has_what_members_have(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1);
	add_row(&s, 'b', 2);
	add_copies(&s, 'a', 1);
	add_copies(&s, 'b', 2);
	add_copy(&s, 4, 'a', 1);
	s.in.target = 4;
	assert_true(whole(&s)); /* no member lacks anything, and the copy at 4 stays */
	assert_true(s.out.moving && !s.out.full);
	assert_int_equal(s.out.pulls, 1);
	assert_int_equal(s.out.pull[0].node, 4);
	add_copy(&s, 4, 'b', 2);
	assert_true(whole(&s));
	assert_true(s.out.full);
	s.list[3].known = false;
	assert_true(whole(&s));
	assert_false(s.out.full);
	s.list[3].known = true;
	/* a silent member keeps it from being proved, but not one that is out */
	s.list[2].known = false;
	assert_false(whole(&s));
	assert_false(s.out.full);
	s.in.leaving = &(struct leaving_node){.id = 3, .out = true};
	s.in.leavings = 1;
	assert_true(whole(&s));
	assert_true(s.out.full && !s.out.all_known);
	arena_free(s.arena);
}

/* Its disk is full: only the move ends that. */
static void a_member_that_gets_nothing_any_more_can_be_succeeded(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1);
	add_copy(&s, 2, 'a', 1);
	add_copy(&s, 3, 'a', 1);
	s.in.target = 4;
	assert_false(whole(&s));
	assert_false(s.out.full);
	add_copy(&s, 4, 'a', 1);
	assert_false(whole(&s));
	assert_int_equal(s.out.missing, 1);
	assert_true(s.out.full);
	arena_free(s.arena);
}

/* What is left of deleted and lost blobs stays at others until it is purged. */
static void a_node_that_leaves_is_emptied(void **)
{
	struct scene s;

	scene_begin(&s);
	add_row(&s, 'a', 1)->dead = true;
	add_row(&s, 'b', 1)->lost = true;
	add_copy(&s, 1, 'a', 1);
	add_copy(&s, 2, 'a', 1);
	add_copy(&s, 4, 'a', 1);
	add_copy(&s, 4, 'b', 1);
	assert_true(whole(&s));
	s.in.leaving = &(struct leaving_node){.id = 4};
	s.in.leavings = 1;
	assert_false(whole(&s));
	assert_int_equal(s.out.drops, 0);
	assert_int_equal(s.out.pulls, 4);
	assert_int_equal(s.out.suspects, 0);
	add_copy(&s, 3, 'a', 1);
	add_copies(&s, 'b', 1);
	assert_false(whole(&s));
	assert_int_equal(s.out.pulls, 0);
	assert_int_equal(s.out.drops, 2);
	assert_int_equal(s.out.drop[0].node, 4);
	arena_free(s.arena);
}

static void a_gen_that_was_never_given_out(void **)
{
	struct partition_rows rows = {.last_gen = 100, .skipped_from = 20, .skipped_to = 80};
	struct scene s;

	scene_begin(&s);
	assert_int_equal(unknown_gen(s.list, 4, &rows), 0);
	add_copy(&s, 1, 'a', 19);
	add_copy(&s, 2, 'a', 81);
	add_copy(&s, 4, 'b', 100);
	assert_int_equal(unknown_gen(s.list, 4, &rows), 0);
	add_copy(&s, 1, 'b', 80); /* between two starts of the server */
	assert_int_equal(unknown_gen(s.list, 4, &rows), 80);
	add_copy(&s, 4, 'a', 101);
	add_copy(&s, 2, 'a', 20);
	assert_int_equal(unknown_gen(s.list, 4, &rows), 101);
	arena_free(s.arena);
}

static unsigned dice(unsigned sides)
{
	static uint32_t state = 7;

	state = state * 1664525 + 1013904223;
	return (state >> 16) % sides;
}

/* Mostly each member has each row, and the target, and nobody else anything. */
static void scene_at_random(struct scene *s, struct leaving_node *leaving)
{
	scene_begin(s);
	s->in.target = dice(2) ? 4 : 0;
	for (int name = 'a'; name < 'a' + (int)dice(4); name++) {
		struct partition_pair *row = add_row(s, (unsigned char)name, 1);

		row->dead = dice(8) == 0;
		row->lost = dice(20) == 0;
	}
	for (int node = 1; node <= 4; node++) {
		struct node_list *list = &s->list[node - 1];

		for (size_t i = 0; i < s->in.pairs; i++)
			if (dice(30) && (node < 4 || s->in.target == 4 || dice(10) == 0))
				add_copy(s, node, s->row[i].digest[0], dice(30) ? 1 : 2);
		list->known = dice(20) > 0;
		list->summed = true;
		for (size_t i = 0; i < list->count; i++)
			partition_sum_add(&list->sum, list->pair[i].digest, list->pair[i].gen);
	}
	*leaving = (struct leaving_node){.id = (uint16_t)(1 + dice(4)), .out = dice(2)};
	s->in.leaving = leaving;
	s->in.leavings = dice(4) == 0;
}

static void sums_find_what_lists_find(void **)
{
	int settled = 0;

	for (int i = 0; i < 20000; i++) {
		struct leaving_node leaving;
		struct comparison by_sums;
		struct scene s;

		scene_at_random(&s, &leaving);
		compare(s.arena, &s.in, &s.out);
		if (compare_sums(&s.in, &by_sums)) {
			settled += s.in.pairs > 0;
			assert_int_equal(s.out.missing + s.out.pulls + s.out.drops +
						 s.out.suspects + s.out.founds,
					 0);
			assert_int_equal(by_sums.members_known, s.out.members_known);
			assert_int_equal(by_sums.all_known, s.out.all_known);
			assert_int_equal(by_sums.moving, s.out.moving);
			assert_int_equal(by_sums.full, s.out.full);
			assert_int_equal(comparison_clean(&by_sums), comparison_clean(&s.out));
		} else if (s.in.pairs > 0 && comparison_clean(&s.out) && s.out.all_known &&
			   s.in.target == 0 && s.in.leavings == 0) {
			/* whole, and yet it takes a list: what is dead or lost is elsewhere */
			bool odd = false;

			for (size_t k = 0; k < s.in.pairs; k++)
				odd = odd || s.row[k].dead || s.row[k].lost;
			assert_true(odd);
		}
		arena_free(s.arena);
	}
	assert_in_range(settled, 5000, 15000);
}

static void sums_that_differ_take_lists(void **)
{
	struct scene s;

	scene_begin(&s);
	add_copies(&s, 'a', 1);
	for (int i = 0; i < 4; i++) {
		s.list[i].summed = true;
		for (size_t k = 0; k < s.list[i].count; k++)
			partition_sum_add(&s.list[i].sum, s.copy[i][k].digest, 1);
	}
	assert_true(sums_agree(members, 3, s.list, 4));
	s.list[1].sum.sum++; /* another chunk, or another gen */
	assert_false(sums_agree(members, 3, s.list, 4));
	s.list[1].known = false;
	assert_true(sums_agree(members, 3, s.list, 4));
	s.list[3].sum.count = 1; /* an additional copy */
	assert_false(sums_agree(members, 3, s.list, 4));
	s.list[3].sum.count = 0;
	s.list[2].summed = false; /* an older daemon */
	assert_false(sums_agree(members, 3, s.list, 4));
	arena_free(s.arena);
}

static void merged_pages_keep_pulls_for_each_target_and_prefer_last_replicas(void **)
{
	struct comparison all = COMPARISON_EMPTY;

	for (unsigned char name = 1; name <= 5; name++) {
		struct scene s;

		scene_begin(&s);
		add_row(&s, name, 1);
		add_copy(&s, 1, name, 1);
		if (name < 5)
			add_copy(&s, 3, name, 1);
		compare(s.arena, &s.in, &s.out);
		comparison_merge(&all, &s.out, 2);
		assert_int_equal(all.truncated, name > 2);
		arena_free(s.arena);
	}
	assert_int_equal(all.missing, 6);
	assert_int_equal(all.pulls, 3);
	assert_true(all.pull[0].node == 2 && all.pull[0].last);
	assert_int_equal(all.pull[2].node, 3);
	comparison_free(&all);
}

static void merged_pages_prefer_repairs_to_moves(void **)
{
	struct pull pull[] = {{.node = 4}, {.node = 4, .degraded = true}};
	struct comparison all = COMPARISON_EMPTY;
	struct scene s;

	scene_begin(&s);
	compare(s.arena, &s.in, &s.out);
	s.out.pull = pull;
	s.out.pulls = 2;
	comparison_merge(&all, &s.out, 1);
	assert_true(all.pulls == 1 && all.pull->degraded);
	comparison_free(&all);
	arena_free(s.arena);
}

static void extras_stay_if_a_member_fails_on_a_later_page(void **)
{
	struct comparison all = COMPARISON_EMPTY;

	for (unsigned char page = 1; page <= 2; page++) {
		struct scene s;

		scene_begin(&s);
		add_row(&s, page, 1);
		add_copies(&s, page, 1);
		add_copy(&s, 4, page, 1);
		add_copy(&s, 4, page, 2); /* garbage */
		s.list[0].known = page == 1;
		compare(s.arena, &s.in, &s.out);
		comparison_merge(&all, &s.out, 10);
		assert_int_equal(all.drops, 2);
		assert_int_equal(all.drop[0].extra, page == 1);
		arena_free(s.arena);
	}
	comparison_free(&all);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_and_everything_are_whole),
		cmocka_unit_test(what_a_member_lacks_is_pulled),
		cmocka_unit_test(another_try_asks_another_node),
		cmocka_unit_test(another_gen_is_missing_but_good_to_copy),
		cmocka_unit_test(nobody_has_it),
		cmocka_unit_test(merged_pages_prefer_repairs_to_moves),
		cmocka_unit_test(extras_stay_if_a_member_fails_on_a_later_page),
		cmocka_unit_test(
			merged_pages_keep_pulls_for_each_target_and_prefer_last_replicas),
		cmocka_unit_test(a_lost_chunk_is_there_again),
		cmocka_unit_test(garbage_and_what_is_none),
		cmocka_unit_test(suspect_replica_is_no_source_and_stays_until_replaced),
		cmocka_unit_test(extras_go_when_all_members_have_theirs),
		cmocka_unit_test(spares_keep_their_copies_for_a_while),
		cmocka_unit_test(a_target_is_full_when_it_has_what_members_have),
		cmocka_unit_test(a_member_that_gets_nothing_any_more_can_be_succeeded),
		cmocka_unit_test(a_node_that_leaves_is_emptied),
		cmocka_unit_test(a_gen_that_was_never_given_out),
		cmocka_unit_test(sums_find_what_lists_find),
		cmocka_unit_test(sums_that_differ_take_lists),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
