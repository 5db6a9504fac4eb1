/*
 * Reads a blob, or a range of it, from a remote as one stream. An interrupted response is
 * resumed with a new request to the registry's URL, because a token or a signed redirect may
 * have expired meanwhile. The download checks lengths; the caller hashes the bytes.
 *
 * The functions return -ECANCELED, or ERR_UPSTREAM with the details in `failure`.
 */
#pragma once

#include "gateway/remote/fill.h"

struct blob_download {
	/* Set by the caller. */
	struct worker *worker;
	struct arena *arena;
	const struct fill_spec *spec;
	int64_t size;	/* of the blob; -1 until a response has it */
	int64_t offset; /* of the next byte */
	int64_t end;	/* the offset after the last byte to read; -1: the end of the blob */

	struct fill_outcome failure;

	/* Private. */
	struct arena *attempt;
	struct upstream_response *response; /* in `attempt` */
	int64_t skip;			    /* bytes of the response before `offset` */
	int tries;			    /* requests since the last progress */
	bool progressed;		    /* upstream has sent bytes of the blob */
	bool unavailable;		    /* the last request got no response, or 5xx */
	bool confirmed;			    /* by a probe */
};

/*
 * Asks upstream whether it has the blob: with HEAD or, if that method is rejected, with a GET
 * whose body is not read. Returns like await_upstream(); the response is closed.
 */
int await_blob_probe(struct worker *w, struct arena *a, const struct fill_spec *spec,
		     struct upstream_response **out) MUST_CHECK;

/* Probes the blob, and sets `size`. */
int await_blob_download_head(struct blob_download *d) MUST_CHECK;
/* Sends the request and waits for the headers. The download ends when the arena is freed. */
int await_blob_download_open(struct blob_download *d) MUST_CHECK;

/* The body, as in struct upload_source. */
int await_blob_download_ready(struct blob_download *d, uint64_t *remaining) MUST_CHECK;
int64_t await_blob_download_read(struct blob_download *d, void *data,
				 size_t capacity) MUST_CHECK;

/* Compares the hash of the whole blob with its digest. */
int blob_download_verify(struct blob_download *d, const struct hasher *hash) MUST_CHECK;
