/*
 * Copies where their partition has no place, and nobody knows of them: bytes were under way for
 * long, and a daemon that stood in for another one got them after the comparison. Each look at
 * a node finds those that were not there at the last one. Pure.
 */
#pragma once

#include "proto/model/cluster.h"
#include "storage/client/admin.h"

/* What nodes have beside their places, as of the last looks. Zeroed it is empty. */
struct strays {
	struct stray_look *look;
	size_t looks;
	size_t turn; /* whose is next */
};

/*
 * The partitions, in `part` with room for all: their number. Not those that are short of a
 * member: spares get what is written meanwhile, and it is to stay there. They have their turn
 * at a later look.
 */
size_t strays_find(struct strays *s, const struct cluster_map *map,
		   const bool is_short[PARTITIONS], uint16_t node, const struct store_sums *has,
		   uint16_t part[PARTITIONS]);
/* What this node has was not compared: the next look finds all of it again. */
void strays_forget(struct strays *s, uint16_t node);
/* Frees it; empty as it is then, it may be used again. */
void strays_free(struct strays *s);
