/*
 * How fast copies are made from and to each disk: users come first.
 *
 * A disk gives and gets at most keeper.move_rate, and takes part in two copies at a time. When
 * its users' slow requests take twice as long as usual, the rate is halved every ten seconds;
 * otherwise it grows again. Pure, with the time as a parameter.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PACE_COPIES 2
#define PACE_LEAST  ((double)(4 << 20)) /* bytes a second, however slow users are */

struct pace {
	double rate;	 /* bytes a second; 0: as much as is allowed */
	double usual_us; /* of users' slow requests: a median that moves slowly */
	int64_t changed_ms;
	int64_t free_ms; /* what was begun has taken its share of time by then */
	unsigned copies; /* under way */
};

/* The disk's daemon tells how long its users' slow requests take; 0: it has too few. */
void pace_hear(struct pace *p, uint32_t slow_us, double most, int64_t now_ms);
/* 0: a copy may begin. Otherwise look again after so many milliseconds. */
int64_t pace_wait(const struct pace *p, int64_t now_ms);
void pace_begin(struct pace *p, uint64_t bytes, double most, int64_t now_ms);
void pace_end(struct pace *p);

/* Those of all disks, by id of the node. Zeroed it is empty. */
struct paces {
	struct pace **pace;
	uint16_t *node;
	size_t count;
};
struct pace *pace_of(struct paces *all, uint16_t node);
void paces_free(struct paces *all);
