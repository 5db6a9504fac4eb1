/*
 * Flood limit of an HTTP/2 connection: a token bucket that is charged for frames which move no
 * data. Pure functions; any thread.
 *
 * Every frame costs one token per 16 KiB, also an unknown one, which nghttp2 skips silently. A
 * stream that was reset, by the client or because of its mistakes, costs ten. Time, answered
 * requests and body bytes in either direction refill the bucket, so a DATA frame with content
 * pays for itself, however small it is. A client that pushes or pulls never reaches the limit:
 * even one that sends WINDOW_UPDATE for every 4 KiB spends half of what these bytes earn.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define FLOOD_TOKENS_MAX	2000 /* in a full bucket */
#define FLOOD_TOKENS_PER_SECOND 100
#define FLOOD_COST_FRAME	1
#define FLOOD_COST_RESET	10
#define FLOOD_CREDIT_ANSWER	2    /* earned */
#define FLOOD_BYTES_PER_TOKEN	1024 /* body bytes that earn one */

struct flood {
	int64_t left; /* tokens; below 0: the limit is exceeded */
	int64_t at_ms;
	size_t bytes; /* that have not earned a whole token yet */
	size_t skip;  /* of what comes: the preface, a frame's payload */
	unsigned head_len;
	unsigned char head[9]; /* of a frame, as far as it came */
};

void flood_init(struct flood *c, int64_t now_ms);
/* Charge for the frames in these bytes: call it with all that the client sends, in order. */
void flood_charge_frames(struct flood *c, const void *data, size_t len);
/* Add the tokens that the time since the last call has earned. */
void flood_refill(struct flood *c, int64_t now_ms);
void flood_charge(struct flood *c, int64_t tokens);
void flood_credit(struct flood *c, int64_t tokens);
void flood_credit_bytes(struct flood *c, size_t bytes);
bool flood_exceeded(const struct flood *c);
