/* Texts of error codes, and allocation that never returns NULL. */
#include "proto/base/err.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "proto/base/log.h"

static const struct {
	int code;
	const char *text;
} TEXTS[] = {
	{ERR_UNAVAILABLE, "unavailable"},
	{ERR_NOT_FOUND, "not found"},
	{ERR_CONFLICT, "conflict"},
	{ERR_CORRUPT, "stored data is corrupt"},
	{ERR_BAD_DIGEST, "data does not match its digest"},
	{ERR_STALE_EPOCH, "cluster map is out of date"},
	{ERR_FULL, "disk has reached its minimum free space"},
	{ERR_POISONED, "disk failed a sync and rejects writes"},
	{ERR_PROTOCOL, "protocol violation"},
	{ERR_UNKNOWN_OUTCOME, "outcome of the commit is unknown"},
	{ERR_LIMIT, "limit exceeded"},
	{ERR_SYNTAX, "syntax error"},
	{ERR_DENIED, "denied"},
	{ERR_PEER_GONE, "peer disconnected"},
	{ERR_NOT_ADOPTED, "PostgreSQL was restored or replaced and has not been adopted"},
	{ERR_STALE_RIGHTS, "permissions changed during the request"},
	{ERR_PRECONDITION, "precondition failed"},
	{ERR_FIXED_TAG, "tag is immutable"},
	{ERR_UPSTREAM, "the upstream registry failed"},
	{ERR_STANDBY_LAG, "the standby exceeds database.standby_max_lag"},
};

const char *err_text(int code)
{
	static thread_local char unknown[64];

	for (size_t i = 0; i < countof(TEXTS); i++)
		if (TEXTS[i].code == code)
			return TEXTS[i].text;
	if (code <= 0 && code > -1000)
		return strerror(-code); /* thread-safe since glibc 2.32 */
	snprintf(unknown, sizeof(unknown), "error %d", code);
	return unknown;
}

void fatal(const char *fmt, ...)
{
	char text[512];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	log_line(LOG_ERROR, "fatal", "%s", text);
	abort();
}

static void *must(void *memory, size_t size)
{
	if (memory == NULL && size > 0)
		fatal("out of memory allocating %zu bytes", size);
	return memory;
}

void *xmalloc(size_t size)
{
	return must(malloc(size), size);
}

void *xcalloc(size_t count, size_t size)
{
	return must(calloc(count, size), count * size);
}

void *shared_memory_new(size_t size)
{
	void *memory =
		mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	return must(memory == MAP_FAILED ? NULL : memory, size);
}

void *xrealloc(void *old, size_t size)
{
	return must(realloc(old, size), size);
}

char *xstrdup(const char *text)
{
	return must(strdup(text), 1);
}

char *xasprintf(const char *fmt, ...)
{
	va_list args;
	char *text;
	int n;

	va_start(args, fmt);
	n = vasprintf(&text, fmt, args);
	va_end(args);
	if (n < 0)
		fatal("out of memory formatting a string");
	return text;
}
