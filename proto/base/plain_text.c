/* The first bytes say which encoding it is; then each character is looked at once. */
#include "proto/base/plain_text.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/utf8.h"

#define SAVE_AS	   "save or send it as UTF-8"
constexpr size_t FIRST_READ = 64 * 1024;

/* Byte-order marks of known encodings. */
struct beginning {
	size_t len;
	const char *bytes;
	int (*read)(struct arena *a, struct slice in, struct slice *out, const char **why);
	const char *refusal; /* where there is no `read` */
};

/* "line 3, byte 17: WHAT; …": both count from 1, as editors do. */
static int refuse(struct arena *a, const char *text, size_t at, const char *what,
		  const char **why)
{
	size_t line = 1, begin = 0;

	for (size_t i = 0; i < at; i++) {
		if (text[i] == '\n' || (text[i] == '\r' && text[i + 1] != '\n')) {
			line++;
			begin = i + 1;
		}
	}
	*why = arena_printf(a, "line %zu, byte %zu: %s; " SAVE_AS, line, at - begin + 1, what);
	return ERR_SYNTAX;
}

static int read_utf8(struct arena *a, struct slice in, struct slice *out, const char **why)
{
	for (size_t i = 0, len; i < in.len; i += len) {
		unsigned char c = (unsigned char)in.data[i];

		len = utf8_length_in(in.data + i, in.len - i);
		if (c == '\0')
			return refuse(a, in.data, i, "unexpected NUL byte", why);
		if (len == 0)
			return refuse(a, in.data, i, arena_printf(a, "0x%02X is not UTF-8", c),
				      why);
	}
	*out = in;
	return 0;
}

static size_t put_utf8(char *to, uint32_t c)
{
	if (c < 0x80) {
		to[0] = (char)c;
		return 1;
	}
	if (c < 0x800) {
		to[0] = (char)(0xc0 | c >> 6);
		to[1] = (char)(0x80 | (c & 0x3f));
		return 2;
	}
	if (c < 0x10000) {
		to[0] = (char)(0xe0 | c >> 12);
		to[1] = (char)(0x80 | (c >> 6 & 0x3f));
		to[2] = (char)(0x80 | (c & 0x3f));
		return 3;
	}
	to[0] = (char)(0xf0 | c >> 18);
	to[1] = (char)(0x80 | (c >> 12 & 0x3f));
	to[2] = (char)(0x80 | (c >> 6 & 0x3f));
	to[3] = (char)(0x80 | (c & 0x3f));
	return 4;
}

/* The character at *i, which moves on; 0 when it is none. `high`: where the high byte is. */
static uint32_t take_utf16(struct slice in, size_t high, size_t *i)
{
	const unsigned char *s = (const unsigned char *)in.data + *i;
	uint32_t first, second;

	if (in.len - *i < 2)
		return 0;
	first = (uint32_t)s[high] << 8 | s[1 - high];
	*i += 2;
	if (first < 0xd800 || first > 0xdfff)
		return first;
	if (first > 0xdbff || in.len - *i < 2)
		return 0;
	second = (uint32_t)s[2 + high] << 8 | s[3 - high];
	*i += 2;
	if (second < 0xdc00 || second > 0xdfff)
		return 0;
	return 0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00);
}

static int read_utf16(struct arena *a, struct slice in, size_t high, struct slice *out,
		      const char **why)
{
	char *text = arena_alloc(a, in.len / 2 * 3 + 1);
	size_t used = 0;

	for (size_t i = 0; i < in.len;) {
		uint32_t c = take_utf16(in, high, &i);

		if (c == 0)
			return refuse(a, text, used, "invalid UTF-16 character", why);
		used += put_utf8(text + used, c);
	}
	*out = (struct slice){text, used};
	return 0;
}

static int read_little(struct arena *a, struct slice in, struct slice *out, const char **why)
{
	return read_utf16(a, in, 1, out, why);
}

static int read_big(struct arena *a, struct slice in, struct slice *out, const char **why)
{
	return read_utf16(a, in, 0, out, why);
}

/* Longer marks first: the one of UTF-32 begins like the one of UTF-16. */
static const struct beginning BEGINNINGS[] = {
	{3, "\xef\xbb\xbf", read_utf8, NULL},
	{4, "\xff\xfe\0\0", NULL, "the text is UTF-32; " SAVE_AS},
	{4, "\0\0\xfe\xff", NULL, "the text is UTF-32; " SAVE_AS},
	{2, "\xff\xfe", read_little, NULL},
	{2, "\xfe\xff", read_big, NULL},
};

/* Text nearly always begins with an ASCII character: NULs around it show the encoding. */
static const char *without_mark(struct slice in)
{
	const char *s = in.data;

	if (in.len >= 4 && ((s[0] == '\0' && s[1] == '\0' && s[2] == '\0' && s[3] != '\0') ||
			    (s[0] != '\0' && s[1] == '\0' && s[2] == '\0' && s[3] == '\0')))
		return "the text is UTF-32 without a byte-order mark; " SAVE_AS;
	if (in.len >= 2 && (s[0] == '\0') != (s[1] == '\0'))
		return "the text is UTF-16 without a byte-order mark; " SAVE_AS;
	return NULL;
}

int plain_text(struct arena *a, const char *bytes, size_t len, struct slice *out,
	       const char **why)
{
	struct slice in = {bytes, len};

	for (size_t i = 0; i < countof(BEGINNINGS); i++) {
		const struct beginning *b = &BEGINNINGS[i];

		if (len < b->len || memcmp(bytes, b->bytes, b->len) != 0)
			continue;
		*why = b->refusal;
		in = (struct slice){bytes + b->len, len - b->len};
		return b->read == NULL ? ERR_SYNTAX : b->read(a, in, out, why);
	}
	*why = without_mark(in);
	return *why != NULL ? ERR_SYNTAX : read_utf8(a, in, out, why);
}

/* "\r\n" and "\r" to "\n", in place; the new length. */
static size_t unify_lines(char *text, size_t len)
{
	size_t used = 0;

	for (size_t i = 0; i < len; i++) {
		if (text[i] == '\r' && i + 1 < len && text[i + 1] == '\n')
			continue;
		text[used++] = text[i] == '\r' ? '\n' : text[i];
	}
	text[used] = '\0';
	return used;
}

/* All bytes and a NUL, which the caller frees. */
static int read_all(int fd, size_t max, char **out, size_t *len)
{
	size_t size = max < FIRST_READ ? max + 1 : FIRST_READ;

	*out = xmalloc(size + 1);
	*len = 0;
	for (;;) {
		ssize_t n = read(fd, *out + *len, size - *len);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		*len += (size_t)n;
		if (*len > max)
			return ERR_LIMIT;
		if (n == 0)
			break;
		if (*len == size) {
			size = size > max / 2 ? max + 1 : 2 * size;
			*out = xrealloc(*out, size + 1);
		}
	}
	(*out)[*len] = '\0';
	return 0;
}

int plain_text_bytes(struct arena *a, const char *path, size_t max, struct slice *out,
		     const char **why)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *bytes = NULL;
	size_t len = 0;
	int rc = fd < 0 ? -errno : read_all(fd, max, &bytes, &len);

	if (fd >= 0)
		close(fd);
	if (bytes != NULL)
		arena_defer(a, free, bytes);
	if (rc == ERR_LIMIT)
		*why = arena_printf(a, "the file is larger than %zu bytes", max);
	else if (rc < 0)
		*why = arena_strdup(a, err_text(rc));
	*out = (struct slice){bytes, len};
	return rc;
}

int plain_text_file(struct arena *a, const char *path, size_t max, struct slice *out,
		    const char **why)
{
	struct slice bytes;
	int rc = plain_text_bytes(a, path, max, &bytes, why);

	if (rc == 0)
		rc = plain_text(a, bytes.data, bytes.len, out, why);
	if (rc == 0)
		out->len = unify_lines((char *)out->data, out->len);
	return rc;
}
