/* Lists and rows are sorted by (digest, gen), so every lookup is a binary search. */
#include "metadb/keeper/repair/compare.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static int order(const unsigned char *digest, uint64_t gen, const unsigned char *other,
		 uint64_t other_gen)
{
	int by_digest = memcmp(digest, other, 32);

	return by_digest != 0 ? by_digest : (gen > other_gen) - (gen < other_gen);
}

/* Index of the first pair that is not before (digest, gen). */
static size_t lower_bound(const struct node_list *list, const unsigned char *digest,
			  uint64_t gen)
{
	size_t low = 0;
	size_t high = list->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		const struct wire_pair *p = &list->pair[middle];

		if (order(p->digest, p->gen, digest, gen) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

bool node_list_has(const struct node_list *list, const unsigned char digest[32], uint64_t gen,
		   bool any_gen)
{
	for (size_t at = lower_bound(list, digest, any_gen ? 0 : gen); at < list->count; at++) {
		const struct wire_pair *p = &list->pair[at];

		if (memcmp(p->digest, digest, 32) != 0 || (!any_gen && p->gen != gen))
			break;
		if (!p->suspect)
			return true;
	}
	return false;
}

static const struct partition_pair *find_row(const struct compare_input *in,
					     const struct wire_pair *p)
{
	size_t low = 0;
	size_t high = in->pairs;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		const struct partition_pair *row = &in->pair[middle];
		int by = order(row->digest, row->gen, p->digest, p->gen);

		if (by == 0)
			return row;
		if (by < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return NULL;
}

static bool is_open(const struct compare_input *in, uint64_t gen)
{
	size_t low = 0;
	size_t high = in->open_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if ((uint64_t)in->open[middle] == gen)
			return true;
		if ((uint64_t)in->open[middle] < gen)
			low = middle + 1;
		else
			high = middle;
	}
	return false;
}

static bool is_member(const struct compare_input *in, uint16_t node)
{
	for (unsigned i = 0; i < in->replicas; i++)
		if (in->member[i] == node)
			return true;
	return false;
}

static const struct leaving_node *find_leaving(const struct compare_input *in, uint16_t node)
{
	for (size_t i = 0; i < in->leavings; i++)
		if (in->leaving[i].id == node)
			return &in->leaving[i];
	return NULL;
}

/* There were more members lately. Nobody waits for one that is to be emptied. */
static bool keeps_extras(const struct compare_input *in, uint16_t node)
{
	for (unsigned i = 0; i < in->kept_spares; i++)
		if (in->member[in->replicas + i] == node)
			return find_leaving(in, node) == NULL;
	return false;
}

static const struct node_list *list_of(const struct compare_input *in, uint16_t node)
{
	for (size_t i = 0; i < in->lists; i++)
		if (in->list[i].node == node)
			return &in->list[i];
	return NULL;
}

/* True if all members have listed the chunk. */
static bool members_have(const struct compare_input *in, const struct wire_pair *p)
{
	for (unsigned i = 0; i < in->replicas; i++) {
		const struct node_list *list = list_of(in, in->member[i]);

		if (in->member[i] != MAP_NODE_NONE &&
		    (list == NULL || !list->known ||
		     !node_list_has(list, p->digest, p->gen, false)))
			return false;
	}
	return true;
}

/* Another node that has the chunk, or (any_gen) its bytes under another generation. */
static const struct node_list *find_source(const struct compare_input *in,
					   const struct partition_pair *row, uint16_t other,
					   bool any_gen)
{
	/* Partitions begin at different nodes, so that all of them give; and at others the next
	 * time, for two nodes may not reach each other. */
	for (size_t n = 0; n < in->lists; n++) {
		const struct node_list *list =
			&in->list[(n + row->part + in->turn) % in->lists];

		if (list->known && list->node != other &&
		    node_list_has(list, row->digest, row->gen, any_gen))
			return list;
	}
	return NULL;
}

static unsigned count_replicas(const struct compare_input *in, const struct partition_pair *row)
{
	unsigned count = 0;

	for (size_t i = 0; i < in->lists; i++)
		count += in->list[i].known &&
			 node_list_has(&in->list[i], row->digest, row->gen, false);
	return count;
}

/* This node is to have the chunk. */
static void want(const struct compare_input *in, const struct partition_pair *row,
		 uint16_t node, struct comparison *out)
{
	const struct node_list *list = list_of(in, node);
	const struct node_list *source;
	struct pull *pull = &out->pull[out->pulls];

	if (list == NULL || !list->known || node_list_has(list, row->digest, row->gen, false))
		return;
	out->missing += node != in->target;
	source = find_source(in, row, node, false);
	if (source == NULL)
		source = find_source(in, row, node, true);
	if (source == NULL)
		return;
	pull->node = node;
	pull->moves = node == in->target;
	pull->source = source->node;
	pull->last = in->replicas > 1 && find_source(in, row, source->node, true) == NULL;
	pull->degraded = count_replicas(in, row) < in->replicas;
	source = find_source(in, row, source->node, false);
	pull->alternate = source == NULL ? 0 : source->node;
	memcpy(pull->pair.digest, row->digest, sizeof(pull->pair.digest));
	pull->pair.gen = row->gen;
	pull->pair.len = row->len;
	out->pulls++;
}

static void compare_row(const struct compare_input *in, const struct partition_pair *row,
			struct comparison *out)
{
	for (unsigned i = 0; i < in->replicas; i++)
		want(in, row, in->member[i], out);
	if (in->target != 0)
		want(in, row, in->target, out);
	/* 0xffff is no node's id, so no node is excluded. */
	if (find_source(in, row, MAP_NODE_NONE, true) == NULL)
		out->suspect[out->suspects++] = *row;
}

/* Has a node this pair that is to be emptied? */
static bool is_leaving(const struct compare_input *in, const struct partition_pair *row)
{
	for (size_t i = 0; i < in->leavings; i++) {
		const struct node_list *list = list_of(in, in->leaving[i].id);

		if (list != NULL && list->known && !is_member(in, list->node) &&
		    node_list_has(list, row->digest, row->gen, false))
			return true;
	}
	return false;
}

static void compare_copy(const struct compare_input *in, uint16_t node,
			 const struct wire_pair *p, struct comparison *out)
{
	const struct partition_pair *row = find_row(in, p);
	bool extra = row != NULL;

	out->damaged |= p->suspect;
	if (row == NULL ? is_open(in, p->gen)
			: ((row->dead || row->lost) && find_leaving(in, node) == NULL) ||
				  is_member(in, node) || node == in->target ||
				  keeps_extras(in, node) || !members_have(in, p))
		return;
	out->drop[out->drops] = (struct compare_drop){node, extra, *p};
	out->drop[out->drops++].pair.suspect = false;
}

static bool is_known(const struct compare_input *in, uint16_t node)
{
	const struct node_list *list = list_of(in, node);

	return list != NULL && list->known;
}

/* Have all members answered whose copies count? */
static bool members_known(const struct compare_input *in)
{
	for (unsigned i = 0; i < in->replicas; i++) {
		const struct leaving_node *leaving = find_leaving(in, in->member[i]);

		if (in->member[i] != MAP_NODE_NONE && !is_known(in, in->member[i]) &&
		    !(leaving != NULL && leaving->out))
			return false;
	}
	return true;
}

/* Has the target whatever anybody has? What other members lack, they get later, also from it;
 * and the one that it succeeds may lack copies for ever, because its disk is full. */
static bool is_full(const struct compare_input *in, const struct comparison *c)
{
	for (size_t i = 0; i < c->pulls; i++)
		if (c->pull[i].node == in->target)
			return false;
	return is_known(in, in->target) && c->members_known;
}

void compare(struct arena *a, const struct compare_input *in, struct comparison *out)
{
	memset(out, 0, sizeof(*out));
	out->members_known = members_known(in);
	out->all_known = out->members_known;
	for (size_t i = 0; i < in->lists; i++) {
		out->all_known = out->all_known && in->list[i].known;
		out->copies += in->list[i].count;
	}
	out->pull = arena_alloc(a, (in->pairs * (in->replicas + 1) + 1) * sizeof(out->pull[0]));
	out->suspect = arena_alloc(a, in->pairs * sizeof(out->suspect[0]) + 1);
	out->drop = arena_alloc(a, out->copies * sizeof(out->drop[0]) + 1);
	out->found = arena_alloc(a, in->pairs * sizeof(out->found[0]) + 1);
	for (size_t i = 0; i < in->pairs; i++) {
		const struct partition_pair *row = &in->pair[i];

		if ((!row->dead && !row->lost) || is_leaving(in, row))
			compare_row(in, row, out);
		if (!row->dead && row->lost &&
		    find_source(in, row, MAP_NODE_NONE, true) != NULL)
			out->found[out->founds++] = *row;
	}
	out->moving = in->target != 0;
	out->full = out->moving && is_full(in, out);
	for (size_t i = 0; i < in->lists; i++)
		for (size_t k = 0; in->list[i].known && k < in->list[i].count; k++)
			compare_copy(in, in->list[i].node, &in->list[i].pair[k], out);
}

static void *append(void *array, size_t *count, const void *more, size_t added, size_t size)
{
	array = xrealloc(array, (*count + added) * size + 1);
	memcpy((char *)array + *count * size, more, added * size);
	*count += added;
	return array;
}

void comparison_merge(struct comparison *all, const struct comparison *page, size_t most)
{
	size_t pulls = 0, drops = 0;

	all->members_known &= page->members_known;
	all->all_known &= page->all_known;
	all->damaged |= page->damaged;
	all->moving = page->moving;
	all->full &= page->full;
	all->missing += page->missing;
	all->copies += page->copies;
	all->total.suspects += page->suspects;
	for (size_t i = 0; i < page->drops; i++)
		*(page->drop[i].extra ? &all->total.extra : &all->total.garbage) += 1;
	all->pull = append(all->pull, &all->pulls, page->pull, page->pulls, sizeof(*all->pull));
	all->drop = append(all->drop, &all->drops, page->drop, page->drops, sizeof(*all->drop));
	all->suspect = append(all->suspect, &all->suspects, page->suspect, page->suspects,
			      sizeof(*all->suspect));
	all->found = append(all->found, &all->founds, page->found, page->founds,
			    sizeof(*all->found));
	qsort(all->pull, all->pulls, sizeof(*all->pull), pull_order);
	for (size_t i = 0; i < all->pulls; i++)
		if (pulls < most || all->pull[pulls - most].node != all->pull[i].node)
			all->pull[pulls++] = all->pull[i];
	/* A member that has failed since an earlier page may have lost what it listed there. */
	for (size_t i = 0; i < all->drops; i++)
		if (all->members_known || !all->drop[i].extra)
			all->drop[drops++] = all->drop[i];
	all->truncated |= pulls < all->pulls || drops > most || all->suspects > most;
	all->pulls = pulls;
	all->drops = MIN(drops, most);
	all->suspects = MIN(all->suspects, most);
	/* A random sample, because blobs that stay lost would always displace the same others.
	 */
	for (; all->founds > most; all->founds--)
		all->found[(size_t)random() % all->founds] = all->found[all->founds - 1];
}

void comparison_free(void *merged)
{
	struct comparison *c = merged;

	free(c->pull);
	free(c->drop);
	free(c->suspect);
	free(c->found);
}

bool sums_agree(const uint16_t *member, unsigned replicas, const struct node_list *list,
		size_t lists)
{
	const struct compare_input in = {.member = member, .replicas = replicas};
	const struct partition_sum *first = NULL;

	for (size_t i = 0; i < lists; i++) {
		if (!list[i].known)
			continue;
		if (!list[i].summed || (!is_member(&in, list[i].node) && list[i].sum.count > 0))
			return false;
		if (!is_member(&in, list[i].node))
			continue;
		if (first != NULL && !partition_sum_equal(first, &list[i].sum))
			return false;
		first = &list[i].sum;
	}
	return first != NULL;
}

bool sum_rows(const struct compare_input *in, struct partition_sum *out)
{
	*out = in->earlier;
	for (size_t i = 0; i < in->pairs; i++) {
		if (in->pair[i].lost)
			return false;
		partition_sum_add(out, in->pair[i].digest, in->pair[i].gen);
	}
	return true;
}

bool compare_sums(const struct compare_input *in, struct comparison *out)
{
	struct partition_sum rows;
	size_t whole = 0;

	memset(out, 0, sizeof(*out));
	if (!sum_rows(in, &rows))
		return false;
	out->members_known = members_known(in);
	out->all_known = out->members_known;
	for (size_t i = 0; i < in->lists; i++) {
		const struct node_list *list = &in->list[i];
		bool wants = is_member(in, list->node) || list->node == in->target;

		out->all_known = out->all_known && list->known;
		if (!list->known)
			continue;
		if (!list->summed ||
		    (wants ? !partition_sum_equal(&list->sum, &rows) : list->sum.count > 0))
			return false;
		out->copies += list->sum.count;
		whole += wants;
	}
	out->moving = in->target != 0;
	out->full = out->moving && is_known(in, in->target) && out->members_known;
	return whole > 0;
}

bool comparison_clean(const struct comparison *c)
{
	return c->members_known && c->missing == 0 && c->drops == 0 && c->suspects == 0;
}

int64_t unknown_gen(const struct node_list *list, size_t lists,
		    const struct partition_rows *rows)
{
	int64_t highest = 0;

	for (size_t k = 0; k < lists; k++)
		for (size_t i = 0; i < list[k].count; i++) {
			int64_t gen = (int64_t)list[k].pair[i].gen;
			bool skipped = gen >= rows->skipped_from && gen <= rows->skipped_to;

			if (gen > highest && (gen > rows->last_gen || skipped))
				highest = gen;
		}
	return highest;
}
