/*
 * Scenarios: a world driven one operation at a time, with cmocka's assertions, for tests of
 * named cases. Tests with random operations use world.h. Keys are given by their number.
 */
#pragma once

#include "storage/chunkstore/maintenance.h"
#include "tests/unit/storage/world.h"

/* Numbers of keys of the world (world.c): two gens a digest. */
#define KEY(digest) ((digest)*WORLD_GENS)
#define SMALL	    KEY(7)  /* 4095 bytes */
#define MIDDLE	    KEY(14) /* 200000 bytes */
#define LARGE	    KEY(16) /* 4 MiB */
#define FIRST	    KEY(20) /* from here on: some thousand bytes each */

int scenario_commit(struct world *w, enum chunkstore_op_kind kind, int n);
void scenario_put(struct world *w, int n);
void scenario_delete(struct world *w, int n);
/* 0 and the right bytes, or why not. What is bad is dropped. */
int scenario_get(struct world *w, int n);
/* A power cut in which everything unsynced is lost, and the index too with lose_index; then
 * start. */
void scenario_crash(struct world *w, bool lose_index);
/* The same after whatever happened to the disk. */
void scenario_start(struct world *w);
/* Let the next record begin a new segment. */
void scenario_begin_segment(struct world *w);
/* Segment 1 holds FIRST, alive, and MIDDLE and MIDDLE + 1, dead; segment 2 is begun. */
void scenario_make_victim(struct world *w);
/* FIRST lies dead in segment 1, which is full enough to stay; its DEL lies in segment 2, with
 * SMALL, dead, and SMALL + 1, alive; segment 3 is begun. */
void scenario_make_hidden_put(struct world *w);
struct chunkstore_stats scenario_stats(struct world *w);
bool scenario_segment_exists(struct world *w, uint64_t id);
/* Where the n-th record (0, 1, …) of a segment begins. */
uint64_t scenario_record(struct world *w, uint64_t segment, int n);
void scenario_flip(struct world *w, uint64_t segment, uint64_t offset);

/* Compaction and scrub without a rate limit. `before_commit` is called before each group of
 * compaction. */
struct scenario_hooks {
	struct world *w;
	void (*before_commit)(struct scenario_hooks *h);
	bool (*throttle)(struct scenario_hooks *h, uint64_t bytes); /* NULL: no limit */
	bool overtaken; /* every operation fails with ERR_CONFLICT */
	struct maintenance_report report;
	uint64_t bytes; /* paced */
	int found_bad;
};

/* One call; and calls until there is nothing to do, or an error. */
int scenario_compact_once(struct scenario_hooks *h, unsigned percent);
int scenario_compact(struct scenario_hooks *h, unsigned percent);
int scenario_scrub(struct scenario_hooks *h, int64_t age_s, int64_t now_s);
int scenario_recheck(struct scenario_hooks *h, int64_t now_s);
