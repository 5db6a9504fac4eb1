/*
 * Detects cloned disks from heartbeats. Two incarnations must overlap for a while, because a
 * stalled keeper may read the last heartbeats of an exited daemon after the first ones of its
 * successor.
 */
#include "metadb/keeper/clone_detect.h"

constexpr int OVERLAP_MS = 3000;
/* an incarnation without heartbeats for this long has exited */
constexpr int EXITED_MS = 10000;

static struct disk_incarnation *find_incarnation(struct disk_incarnations *l,
						 uint64_t incarnation, int64_t now_ms)
{
	struct disk_incarnation *oldest = &l->seen[0];

	for (int i = 0; i < INCARNATIONS_MAX; i++) {
		if (l->seen[i].incarnation == incarnation)
			return &l->seen[i];
		if (l->seen[i].heartbeat_ms < oldest->heartbeat_ms)
			oldest = &l->seen[i];
	}
	*oldest = (struct disk_incarnation){.incarnation = incarnation, .first_ms = now_ms};
	return oldest;
}

/* True if `other` kept sending heartbeats for long enough after `this` started. */
static bool overlaps(const struct disk_incarnation *other, const struct disk_incarnation *this,
		     int64_t now_ms)
{
	return other->incarnation != 0 && now_ms - other->heartbeat_ms < EXITED_MS &&
	       other->heartbeat_ms - this->first_ms >= OVERLAP_MS;
}

bool clone_detect_heartbeat(struct disk_incarnations *l, uint64_t incarnation, int64_t now_ms)
{
	struct disk_incarnation *this = find_incarnation(l, incarnation, now_ms);

	this->heartbeat_ms = now_ms;
	for (int i = 0; i < INCARNATIONS_MAX; i++)
		if (l->seen[i].incarnation < incarnation && overlaps(&l->seen[i], this, now_ms))
			return true;
	return false;
}
