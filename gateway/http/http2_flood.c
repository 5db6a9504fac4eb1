/* A token bucket, and a walk over frame headers. The costs are in http2_flood.h. */
#include "gateway/http/http2_flood.h"

#include <string.h>

constexpr int PREFACE = 24; /* RFC 9113 §3.4 */
constexpr int DATA = 0;
constexpr int END_STREAM = 1;
constexpr int FRAME_UNIT = 16384 + 1; /* a frame above the default size costs more */

void flood_init(struct flood *c, int64_t now_ms)
{
	*c = (struct flood){.left = FLOOD_TOKENS_MAX, .at_ms = now_ms, .skip = PREFACE};
}

void flood_credit(struct flood *c, int64_t tokens)
{
	if (tokens > FLOOD_TOKENS_MAX)
		tokens = FLOOD_TOKENS_MAX;
	c->left += tokens;
	if (c->left > FLOOD_TOKENS_MAX)
		c->left = FLOOD_TOKENS_MAX;
}

void flood_charge(struct flood *c, int64_t tokens)
{
	/* Below zero the connection is ended anyway: no need to count further. */
	if (c->left >= 0)
		c->left -= tokens;
}

static void pay_for(struct flood *c)
{
	const unsigned char *h = c->head;

	c->skip = (size_t)h[0] << 16 | (size_t)h[1] << 8 | h[2];
	c->head_len = 0;
	if (h[3] != DATA || (h[4] & END_STREAM) == 0)
		flood_charge(c, FLOOD_COST_FRAME * (1 + (int64_t)c->skip / FRAME_UNIT));
}

void flood_charge_frames(struct flood *c, const void *data, size_t len)
{
	const unsigned char *at = data;

	while (len > 0) {
		bool inside = c->skip > 0;
		size_t n = inside ? c->skip : sizeof(c->head) - c->head_len;

		if (n > len)
			n = len;
		if (inside) {
			c->skip -= n;
		} else {
			memcpy(c->head + c->head_len, at, n);
			c->head_len += (unsigned)n;
		}
		at += n;
		len -= n;
		if (c->head_len == sizeof(c->head))
			pay_for(c);
	}
}

void flood_refill(struct flood *c, int64_t now_ms)
{
	int64_t passed = now_ms - c->at_ms;
	int64_t tokens = passed / (1000 / FLOOD_TOKENS_PER_SECOND);

	if (passed >= 60000)
		tokens = FLOOD_TOKENS_MAX;
	if (tokens <= 0)
		return;
	c->at_ms =
		passed >= 60000 ? now_ms : c->at_ms + tokens * (1000 / FLOOD_TOKENS_PER_SECOND);
	flood_credit(c, tokens);
}

void flood_credit_bytes(struct flood *c, size_t bytes)
{
	c->bytes += bytes;
	flood_credit(c, (int64_t)(c->bytes / FLOOD_BYTES_PER_TOKEN));
	c->bytes %= FLOOD_BYTES_PER_TOKEN;
}

bool flood_exceeded(const struct flood *c)
{
	return c->left < 0;
}
