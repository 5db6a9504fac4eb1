/*
 * Two incarnations have to be heard side by side for a while: when this keeper stood still, it
 * reads the last words of a daemon that has ended after the first ones of its successor.
 */
#include "metadb/keeper/clone_detect.h"

#define TOGETHER_MS 3000
#define SILENT_MS   10000 /* one that was not heard for so long has ended */

static struct disk_life *life_of(struct disk_lives *l, uint64_t incarnation, int64_t now_ms)
{
	struct disk_life *oldest = &l->life[0];

	for (int i = 0; i < LIVES_MAX; i++) {
		if (l->life[i].incarnation == incarnation)
			return &l->life[i];
		if (l->life[i].heard_ms < oldest->heard_ms)
			oldest = &l->life[i];
	}
	*oldest = (struct disk_life){.incarnation = incarnation, .first_ms = now_ms};
	return oldest;
}

/* Was the other one heard for long enough after this one had begun? */
static bool beside(const struct disk_life *other, const struct disk_life *this, int64_t now_ms)
{
	return other->incarnation != 0 && now_ms - other->heard_ms < SILENT_MS &&
	       other->heard_ms - this->first_ms >= TOGETHER_MS;
}

bool lives_hear(struct disk_lives *l, uint64_t incarnation, int64_t now_ms)
{
	struct disk_life *this = life_of(l, incarnation, now_ms);

	this->heard_ms = now_ms;
	for (int i = 0; i < LIVES_MAX; i++)
		if (l->life[i].incarnation < incarnation && beside(&l->life[i], this, now_ms))
			return true;
	return false;
}
