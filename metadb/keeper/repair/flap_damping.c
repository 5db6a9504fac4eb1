/*
 * Flap damping for reconnecting daemons. The pause doubles with each accepted reconnect, and is
 * reset after a calm period.
 */
#include "metadb/keeper/repair/flap_damping.h"

constexpr int PAUSE_MIN_MS = 5000;
constexpr int PAUSE_MAX_MS = 120000;
constexpr int CALM_MS = 2 * PAUSE_MAX_MS;

static int64_t next_pause(const struct flap_damping *b, int64_t since_ms)
{
	if (b->pause_ms == 0 || since_ms > CALM_MS)
		return PAUSE_MIN_MS;
	return 2 * b->pause_ms < PAUSE_MAX_MS ? 2 * b->pause_ms : PAUSE_MAX_MS;
}

bool flap_damping_accepts(struct flap_damping *b, uint64_t gains, int64_t now_ms)
{
	int64_t since_ms = now_ms - b->counted_ms;

	if (gains == b->gains || since_ms < b->pause_ms)
		return false;
	b->pause_ms = next_pause(b, since_ms);
	b->gains = gains;
	b->counted_ms = now_ms;
	return true;
}
