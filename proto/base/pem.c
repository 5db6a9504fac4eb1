/*
 * If the file is valid text it is converted; otherwise its bytes are used if they have a PEM
 * block.
 */
#include "proto/base/pem.h"

#include <string.h>

#include "proto/base/plain_text.h"

constexpr size_t FILE_BYTES_MAX = 4 * 1024 * 1024;

int pem_file(struct arena *a, const char *path, struct slice *out, const char **why)
{
	static const char begin[] = "-----BEGIN ";
	struct slice bytes;
	int rc = plain_text_bytes(a, path, FILE_BYTES_MAX, &bytes, why);

	if (rc < 0)
		return rc;
	if (plain_text(a, bytes.data, bytes.len, out, why) < 0)
		*out = bytes;
	/* A block's lines may end in "\r" alone, which OpenSSL does not know. */
	for (char *c = (char *)out->data; *c != '\0'; c++)
		if (c[0] == '\r' && c[1] != '\n')
			*c = '\n';
	if (memmem(out->data, out->len, begin, sizeof(begin) - 1) != NULL)
		return 0;
	/* UTF-16 without a byte-order mark: that is the cause, which *why tells. */
	if (memmem(bytes.data, bytes.len, "B\0E\0G\0I\0N", 9) != NULL)
		return ERR_SYNTAX;
	*why = arena_printf(a,
			    "not a PEM file (no -----BEGIN … line); to convert a DER file, "
			    "run: openssl x509 -inform DER -in %s -out NEW",
			    path);
	return ERR_SYNTAX;
}
