/* A tar header needs no magic number and can be valid JSON. Only its checksum identifies it. */
#include "gateway/text/archive_head.h"

#include <stdcountof.h>
#include <string.h>

constexpr int CHECKSUM_START = 148;
constexpr int CHECKSUM_END = 156;

/* Readers accept the sum of the header's bytes as unsigned or as signed values. */
static bool has_tar_checksum(const unsigned char *header)
{
	int declared = 0, unsigned_sum = 0, signed_sum = 0, i;

	for (i = 0; i < ARCHIVE_HEAD_BYTES; i++) {
		int byte = i >= CHECKSUM_START && i < CHECKSUM_END ? ' ' : header[i];

		unsigned_sum += byte;
		signed_sum += byte < 128 ? byte : byte - 256;
	}
	i = CHECKSUM_START;
	while (i < CHECKSUM_END && (header[i] == ' ' || header[i] == '\0'))
		i++;
	while (i < CHECKSUM_END && header[i] >= '0' && header[i] <= '7')
		declared = declared * 8 + header[i++] - '0';
	return declared == unsigned_sum || declared == signed_sum;
}

bool may_be_archive(const unsigned char *head, size_t len)
{
	static const char *const MAGIC[] = {"\x1f\x8b", "BZh", "\3757zXZ", "\x28\xb5\x2f\xfd"};

	if (len == 0 || head[0] == '\0')
		return true;
	for (size_t i = 0; i < countof(MAGIC); i++)
		if (len >= strlen(MAGIC[i]) && memcmp(head, MAGIC[i], strlen(MAGIC[i])) == 0)
			return true;
	/* A skippable frame of zstd. */
	if (len >= 4 && (head[0] & 0xf0) == 0x50 && memcmp(head + 1, "\x2a\x4d\x18", 3) == 0)
		return true;
	return len >= ARCHIVE_HEAD_BYTES && has_tar_checksum(head);
}
