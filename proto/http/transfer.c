/* Runs a blocking libcurl transfer, and collects its response in memory. */
#include "proto/http/transfer.h"

#include <stdio.h>
#include <stdlib.h>

struct sink {
	const struct transfer_request *request;
	CURL *curl;
	FILE *stream;
	char *data;
	size_t len;
};

static size_t collect(char *data, size_t size, size_t count, void *context)
{
	struct sink *s = context;

	if ((size_t)ftell(s->stream) + size * count > s->request->response_max)
		return 0;
	return fwrite(data, size, count, s->stream);
}

static size_t on_body(char *data, size_t size, size_t count, void *context)
{
	struct sink *s = context;
	long status = 0;

	curl_easy_getinfo(s->curl, CURLINFO_RESPONSE_CODE, &status);
	if (s->request->receive == NULL || status != 200)
		return collect(data, size, count, s);
	return s->request->receive(s->request->context, data, size * count) < 0 ? 0 : count;
}

static int on_progress(void *context, curl_off_t, curl_off_t, curl_off_t, curl_off_t)
{
	const struct transfer_request *request = context;

	if (request->receive != NULL)
		return request->receive(request->context, "", 0) < 0;
	return request->poll != NULL && request->poll(request->context) < 0;
}

static struct slice close_sink(struct arena *a, struct sink *s)
{
	fclose(s->stream);
	arena_defer(a, free, s->data);
	return (struct slice){s->data, s->len};
}

struct transfer_result transfer_run(struct arena *a, CURL *curl,
				    const struct transfer_request *request)
{
	struct sink head = {.request = request, .curl = curl}, body = head;
	struct transfer_result r = {};
	char error[CURL_ERROR_SIZE] = "";

	head.stream = open_memstream(&head.data, &head.len);
	body.stream = open_memstream(&body.data, &body.len);
	if (head.stream == NULL || body.stream == NULL)
		fatal("out of memory");
	curl_easy_setopt(curl, CURLOPT_URL, request->url);
	curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);
	curl_easy_setopt(curl, CURLOPT_POST, (long)(request->body != NULL));
	curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
	curl_easy_setopt(curl, CURLOPT_HTTPHEADER, request->headers);
	curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, collect);
	curl_easy_setopt(curl, CURLOPT_HEADERDATA, &head);
	curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
	curl_easy_setopt(curl, CURLOPT_WRITEDATA, &body);
	curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
	curl_easy_setopt(curl, CURLOPT_XFERINFODATA, request);
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, error);
	r.code = curl_easy_perform(curl);
	/* The handle outlives this frame, and may use both options when it is closed. */
	curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 1L);
	curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, NULL);
	r.head = close_sink(a, &head);
	r.body = close_sink(a, &body);
	if (r.code == CURLE_OK)
		curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &r.status);
	else
		r.error = *error != '\0' ? arena_strdup(a, error) : curl_easy_strerror(r.code);
	return r;
}

const char *transfer_header(struct arena *a, CURL *curl, const char *name)
{
	struct curl_header *header;

	if (curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK)
		return NULL;
	return arena_strdup(a, header->value);
}

bool transfer_trust_only(CURL *curl, struct slice pem)
{
	struct curl_blob blob = {(void *)pem.data, pem.len, CURL_BLOB_COPY};

	/* Without CURLOPT_CAPATH = NULL, libcurl would also trust its own directory of CAs. */
	return curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &blob) == CURLE_OK &&
	       curl_easy_setopt(curl, CURLOPT_CAPATH, NULL) == CURLE_OK;
}
