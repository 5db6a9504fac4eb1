/*
 * Sends buffers of the shared pool to a client, without letting a slow client hold them.
 *
 * If a client is slow to accept a piece while memory is scarce, the write keeps a private copy
 * of its next few bytes and releases the piece. The rest is read again after the client has
 * accepted that copy.
 */
#pragma once

#include "gateway/transfer/blob_read.h"

/*
 * Sends `lead` and at least one byte of `piece`, and releases the piece's buffer. `r` has just
 * returned the piece, and will return the unsent bytes again. If `r` is NULL, the caller
 * continues at rq->answer.sent. Returns 0 or an error of await_send().
 */
int await_piece_send(struct request *rq, struct blob_reader *r, const char *lead,
		     const struct store_bytes *piece) MUST_CHECK;
