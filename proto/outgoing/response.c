/*
 * The response body and the end of a transfer.
 *
 * A reading task calls libcurl itself for as long as the socket has data, and libcurl's
 * callback copies straight into the task's buffer. Bytes that arrive without a reader, or that
 * do not fit, wait in an overflow buffer. The socket is not read again until that is empty.
 */
#include <openssl/x509_vfy.h>
#include <stdlib.h>
#include <string.h>

#include "proto/outgoing/outgoing_private.h"

constexpr size_t OVERFLOW_MAX = 256 * 1024;
constexpr uint64_t BYTES_PER_TURN = 1024 * 1024; /* then a reader lets other tasks run */
constexpr int IDLE_STEPS = 8;
constexpr size_t BODY_FIRST_BYTES = 16 * 1024;

void transfer_wake(struct transfer *t)
{
	if (t->waiter != NULL)
		waiter_done(t->waiter, 0);
	t->waiter = NULL;
}

void transfer_end(struct transfer *t)
{
	if (t->pool != NULL)
		pool_leave(t);
	curl_easy_cleanup(t->curl);
	curl_slist_free_all(t->request_headers);
	X509_STORE_free(t->store);
	X509_STORE_free(t->proxy_store);
	t->curl = NULL;
	t->request_headers = NULL;
	t->store = t->proxy_store = NULL;
	transfer_wake(t);
}

int transfer_fail(struct transfer *t, enum outgoing_failure failure, const char *format, ...)
{
	if (t->response.failure == OUTGOING_OK) {
		va_list args;
		char *reason;

		va_start(args, format);
		reason = arena_vprintf(t->arena, format, args);
		va_end(args);
		for (char *c = reason; *c != '\0'; c++)
			if (*c < ' ' || *c > '~')
				*c = '?';
		t->response.failure = failure;
		t->response.reason = reason;
		t->result = ERR_UNAVAILABLE;
	}
	transfer_end(t);
	return ERR_UNAVAILABLE;
}

int transfer_cancel(struct transfer *t)
{
	transfer_fail(t, OUTGOING_ABORTED, "the request was canceled");
	return t->result = -ECANCELED;
}

void outgoing_close(struct outgoing_response *r)
{
	struct transfer *t = (struct transfer *)r;

	if (t == NULL)
		return;
	if (t->pool != NULL || t->overflow_end > 0) /* a later read must not report the end */
		t->result = -ECANCELED;
	transfer_end(t);
	free(t->overflow);
	t->overflow = NULL;
	t->overflow_start = t->overflow_end = t->overflow_size = 0;
}

static curl_off_t bytes_sent(const struct transfer *t)
{
	curl_off_t sent = 0;

	curl_easy_getinfo(t->curl, CURLINFO_SIZE_UPLOAD_T, &sent);
	return sent;
}

/* Sending does not wake the task, so it checks for progress several times per `idle_ms`. */
static int await_unless_idle(struct transfer *t, struct waiter *w)
{
	int rc = -ETIMEDOUT;

	for (int idle_steps = 0; rc == -ETIMEDOUT && idle_steps < IDLE_STEPS;) {
		curl_off_t sent = bytes_sent(t);

		rc = task_wait(w, "another server", (t->idle_ms + IDLE_STEPS - 1) / IDLE_STEPS);
		if (rc == -ETIMEDOUT)
			idle_steps = bytes_sent(t) == sent ? idle_steps + 1 : 0;
	}
	return rc;
}

int await_transfer(struct transfer *t)
{
	struct waiter w;
	int rc;

	waiter_init(&w);
	t->waiter = &w;
	t->delivered_at_wait = t->delivered;
	pool_resume(t);
	rc = t->uninterruptible ? task_wait_done(&w, "another server")
				: await_unless_idle(t, &w);
	t->waiter = NULL;
	if (rc == -ETIMEDOUT)
		return transfer_fail(t, OUTGOING_TIMEOUT, "the server sent nothing for %lld ms",
				     (long long)t->idle_ms);
	return rc == -ECANCELED ? transfer_cancel(t) : 0;
}

/* Copies as much as fits into the reader's buffer, and returns the count. */
static size_t deliver(struct transfer *t, const char *data, size_t len)
{
	if (len > t->buffer_space)
		len = t->buffer_space;
	if (len == 0)
		return 0;
	memcpy(t->buffer, data, len);
	t->buffer += len;
	t->buffer_space -= len;
	t->delivered += len;
	return len;
}

size_t transfer_on_body(char *data, size_t size, size_t count, void *transfer)
{
	struct transfer *t = transfer;
	size_t len = size * count, taken, rest;

	/* Readers size their buffers by the length, so it must hold however libcurl frames it.
	 */
	if (t->response.status == 0 ||
	    (t->response.length >= 0 && len > (uint64_t)t->response.length - t->received))
		return CURL_WRITEFUNC_ERROR;
	/* Decompression and libcurl's timers can produce data despite the back-pressure. */
	if (t->overflow_end > 0 && t->overflow_end + len > OVERFLOW_MAX) {
		t->paused = true;
		return CURL_WRITEFUNC_PAUSE;
	}
	taken = deliver(t, data, len);
	rest = len - taken;
	if (t->overflow_end + rest > t->overflow_size) {
		t->overflow_size = t->overflow_end + rest;
		t->overflow = xrealloc(t->overflow, t->overflow_size);
	}
	if (rest > 0)
		memcpy(t->overflow + t->overflow_end, data + taken, rest);
	t->overflow_end += rest;
	t->received += len;
	transfer_wake(t);
	return len;
}

/* Takes more bytes from libcurl without waiting. Returns false if there were none. */
static bool receive_more(struct transfer *t)
{
	uint64_t before = t->received;

	if (t->pool != NULL && t->paused) {
		CURLcode code;

		t->paused = false;
		code = curl_easy_pause(t->curl, CURLPAUSE_CONT);
		if (code != CURLE_OK)
			transfer_finish(t, code);
	} else if (t->pool != NULL && t->delivered - t->delivered_at_wait < BYTES_PER_TURN) {
		pool_receive(t);
	}
	return t->received != before;
}

int await_outgoing_ready(void *response, uint64_t *remaining)
{
	struct transfer *t = response;

	while (t->overflow_end == 0 && !receive_more(t)) {
		int rc;

		if (t->pool == NULL)
			return t->result;
		rc = await_transfer(t);
		if (rc < 0)
			return rc;
	}
	if (t->response.length >= 0)
		*remaining = (uint64_t)t->response.length - t->delivered;
	return 1;
}

int64_t await_outgoing_read(void *response, void *data, size_t capacity)
{
	struct transfer *t = response;
	uint64_t before = t->delivered;
	int rc = 0;

	assert(capacity > 0);
	t->buffer = data;
	t->buffer_space = capacity;
	if (t->overflow_end > 0)
		t->overflow_start += deliver(t, t->overflow + t->overflow_start,
					     t->overflow_end - t->overflow_start);
	if (t->overflow_start == t->overflow_end)
		t->overflow_start = t->overflow_end = 0;
	while (rc == 0 && t->buffer_space > 0 && t->pool != NULL) {
		if (receive_more(t))
			continue;
		if (t->delivered > before || t->pool == NULL)
			break;
		rc = await_transfer(t);
	}
	t->buffer_space = 0;
	if (t->delivered > before && rc == 0)
		return (int64_t)(t->delivered - before);
	return rc < 0 ? rc : t->result;
}

int await_outgoing_body(struct outgoing_response *r, size_t max, struct slice *out)
{
	struct transfer *t = (struct transfer *)r;
	size_t len = 0, size = 0;
	char *data = NULL;
	int64_t rc;

	do { /* reads one byte more than `max` to detect a longer body */
		if (len == size) {
			size = size == 0 ? BODY_FIRST_BYTES : 2 * size;
			size = size > max ? max + 1 : size;
			data = xrealloc(data, size + 1);
		}
		rc = await_outgoing_read(t, data + len, size - len);
		len += rc > 0 ? (size_t)rc : 0;
	} while (rc > 0 && len <= max);
	if (len > max) {
		transfer_fail(t, OUTGOING_TOO_LARGE, "the response is larger than %zu bytes",
			      max);
		len = max;
		rc = ERR_LIMIT;
	}
	data[len] = '\0';
	arena_defer(t->arena, free, data);
	*out = (struct slice){data, len};
	outgoing_close(r);
	return (int)rc;
}
