/* See plan_cluster.h. Moves pass through plan_table(), which rejects invalid ones. */
#include "tests/unit/plan_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ROUNDS_MAX 2000

uint64_t draw(uint64_t *seed, uint64_t n)
{
	*seed = *seed * 6364136223846793005u + 1442695040888963407u;
	return (*seed >> 33) % n;
}

struct plan_node *cluster_add(struct plan_cluster *c, uint64_t gb, unsigned zone)
{
	struct plan_node *n = &c->node[c->count];

	assert_in_range(c->count, 0, CLUSTER_NODES - 1);
	snprintf(c->zone[c->count], sizeof(c->zone[0]), "%s%u", zone == 0 ? "own" : "z",
		 zone == 0 ? (unsigned)c->count : zone);
	*n = (struct plan_node){.id = (uint16_t)(c->count + 1),
				.zone = c->zone[c->count],
				.bytes = gb * 1000000000};
	c->count++;
	return n;
}

void cluster_begin(struct plan_cluster *c, unsigned replicas, uint64_t seed)
{
	unsigned width = replicas + MAP_SPARES;

	assert_in_range(c->count, replicas, CLUSTER_NODES);
	c->table = (struct cluster_map){.epoch = 1, .replicas = replicas};
	c->table.table = malloc((size_t)PARTITIONS * width * sizeof(uint16_t));
	memset(c->table.table, 0xff, (size_t)PARTITIONS * width * sizeof(uint16_t));
	for (unsigned p = 0; p < PARTITIONS; p++)
		for (unsigned i = 0; i < replicas;) {
			uint16_t id = (uint16_t)(1 + draw(&seed, c->count));

			if (map_is_member(&c->table, p, id))
				continue;
			c->table.table[(size_t)p * width + i++] = id;
		}
	c->in.replicas = replicas;
	c->in.balancing = true;
	cluster_settle(c, SIZE_MAX);
}

void cluster_end(struct plan_cluster *c)
{
	map_fini(&c->table);
	free(c);
}

size_t cluster_settle(struct plan_cluster *c, size_t slots)
{
	size_t moved = 0;

	for (unsigned round = 0;; round++) {
		struct cluster_map next;
		struct plan p;

		assert_in_range(round, 0, ROUNDS_MAX);
		c->in.table = &c->table;
		c->in.nodes = c->node;
		c->in.node_count = c->count;
		c->in.slots = slots;
		assert_int_equal(plan_moves(&c->in, &p), 0);
		if (p.move_count == 0) {
			assert_int_equal(p.left, 0);
			plan_free(&p);
			c->in.balancing = false;
			return moved;
		}
		for (size_t i = 0; i < p.move_count; i++)
			c->in.balancing = c->in.balancing || p.moves[i].why == PLAN_BALANCE;
		assert_int_equal(
			plan_table(&c->in, p.moves, p.move_count, c->table.epoch + 1, &next),
			0);
		moved += p.move_count;
		plan_free(&p);
		map_fini(&c->table);
		c->table = next;
	}
}

void cluster_places(const struct plan_cluster *c, uint32_t places[CLUSTER_NODES])
{
	memset(places, 0, CLUSTER_NODES * sizeof(*places));
	for (unsigned p = 0; p < PARTITIONS; p++)
		for (unsigned i = 0; i < c->table.replicas; i++)
			places[map_row(&c->table, p)[i] - 1]++;
}

static bool same(const char *a, const char *b)
{
	return a != NULL && b != NULL && strcmp(a, b) == 0;
}

void cluster_check_rules(const struct plan_cluster *c, unsigned zone_copies,
			 unsigned host_copies)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		const uint16_t *row = map_row(&c->table, p);

		for (unsigned i = 0; i < c->table.replicas; i++) {
			const struct plan_node *a = &c->node[row[i] - 1];
			unsigned in_zone = 0, on_host = 0;

			for (unsigned j = 0; j < c->table.replicas; j++) {
				const struct plan_node *b = &c->node[row[j] - 1];

				assert_true(i == j || a != b);
				in_zone += same(a->zone, b->zone);
				on_host += i == j ||
					   (same(a->zone, b->zone) && same(a->host, b->host));
			}
			assert_in_range(in_zone, 1, zone_copies);
			assert_in_range(on_host, 1, host_copies);
		}
	}
}
