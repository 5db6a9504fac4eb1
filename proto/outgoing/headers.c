/* Collects the response headers from libcurl's lines, and looks them up. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "proto/outgoing/outgoing_private.h"

/* counts against the limit, so tiny lines cannot multiply memory */
constexpr int LINE_OVERHEAD = 32;
constexpr int DIGITS_MAX = 18; /* always fits into an int64_t */

/* Returns -1 unless the text is a decimal number. */
static int64_t parse_number(const char *text)
{
	size_t digits = strspn(text, "0123456789");

	return digits > 0 && digits <= DIGITS_MAX && text[digits] == '\0'
		       ? strtoll(text, NULL, 10)
		       : -1;
}

/* Copies text, with spaces for control characters and without spaces at either end. */
static char *copy_trimmed(struct arena *a, const char *data, size_t len)
{
	char *text = arena_memdup(a, data, len);

	for (size_t i = 0; i < len; i++)
		if (iscntrl((unsigned char)text[i]))
			text[i] = ' ';
	while (len > 0 && text[len - 1] == ' ')
		text[--len] = '\0';
	return text + strspn(text, " ");
}

static void add_line(struct transfer *t, const char *line, size_t len)
{
	const char *colon = memchr(line, ':', len);
	size_t count = t->header_count;

	if (line[0] == ' ' || line[0] == '\t') { /* obsolete line folding */
		if (count == 0)
			return;
		/* The copy counts against the limit, so that folding cannot multiply memory. */
		t->header_bytes += strlen(t->headers[count - 1].value);
		t->headers[count - 1].value =
			arena_printf(t->arena, "%s %s", t->headers[count - 1].value,
				     copy_trimmed(t->arena, line, len));
		return;
	}
	if (colon == NULL || (len > 5 && memcmp(line, "HTTP/", 5) == 0))
		return;
	if (count % 16 == 0 && (count & (count - 1)) == 0) { /* the array is full */
		struct header *more =
			arena_alloc(t->arena, (count > 0 ? 2 * count : 16) * sizeof(*more));

		if (count > 0)
			memcpy(more, t->headers, count * sizeof(*more));
		t->headers = more;
	}
	t->headers[t->header_count++] = (struct header){
		copy_trimmed(t->arena, line, (size_t)(colon - line)),
		copy_trimmed(t->arena, colon + 1, len - (size_t)(colon + 1 - line))};
}

static void end_headers(struct transfer *t)
{
	struct outgoing_response *r = &t->response;
	const char *length = outgoing_header(r, "Content-Length");
	long status = 0;

	curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status / 100 == 1) { /* the final response follows */
		t->header_count = 0;
		return;
	}
	r->status = (int)status;
	r->lacks_alt_name = trust_lacks_alt_name(t);
	if (length != NULL && outgoing_header(r, "Transfer-Encoding") == NULL &&
	    !(t->decompress && outgoing_header(r, "Content-Encoding") != NULL))
		r->length = parse_number(length);
	transfer_wake(t);
}

size_t transfer_on_header(char *data, size_t size, size_t count, void *transfer)
{
	struct transfer *t = transfer;
	size_t len = size * count;

	t->header_bytes += len + LINE_OVERHEAD;
	if (t->header_bytes > OUTGOING_HEADERS_MAX)
		return CURL_WRITEFUNC_ERROR;
	if (t->response.status != 0 || len == 0) /* trailers are ignored */
		return len;
	if (data[0] == '\r' || data[0] == '\n')
		end_headers(t);
	else
		add_line(t, data, len);
	return len;
}

bool outgoing_header_at(const struct outgoing_response *r, size_t index, const char **name,
			const char **value)
{
	const struct transfer *t = (const struct transfer *)r;

	if (index >= t->header_count)
		return false;
	*name = t->headers[index].name;
	*value = t->headers[index].value;
	return true;
}

const char *outgoing_header(const struct outgoing_response *r, const char *name)
{
	const char *found, *value;

	for (size_t i = 0; outgoing_header_at(r, i, &found, &value); i++)
		if (strcasecmp(found, name) == 0)
			return value;
	return NULL;
}

int64_t outgoing_retry_after(const struct outgoing_response *r)
{
	const char *value = outgoing_header(r, "Retry-After");
	time_t now = time(NULL), date;

	if (value == NULL)
		return -1;
	if (isdigit((unsigned char)*value))
		return strtoll(value, NULL, 10);
	date = curl_getdate(value, NULL);
	return date < 0 ? -1 : date > now ? date - now : 0;
}
