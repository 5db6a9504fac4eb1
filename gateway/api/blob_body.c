/* Streams a whole blob from storage into a response. */
#include "gateway/api/blob_body.h"

#include "gateway/request/reply.h"
#include "gateway/transfer/blob_read.h"

int await_api_send_blob(struct request *rq, const struct blob_info *blob)
{
	struct blob_source source;
	struct blob_reader *r;
	struct store_bytes piece;
	int rc;

	if (request_is(rq, METHOD_HEAD))
		return 200;
	source = blob_source_of(rq->worker, rq->arena, blob);
	r = blob_read_start(&source, 0, blob->size);
	while ((rc = await_blob_read(r, &piece)) == 0 && piece.len > 0) {
		rc = await_send(rq, piece.buf->data + piece.offset, piece.len);
		buf_unref(piece.buf);
		if (rc < 0)
			break;
	}
	blob_reader_end(r);
	return rc < 0 ? reply_failure(rq, rc, "sending the blob") : 200;
}
