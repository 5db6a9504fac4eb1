/*
 * Reads and writes the daemon's state files. The text formats are "mark 1 ADOPTION WAL_END GEN
 * CRC32C" and "epoch 1 NUMBER CRC32C", where the checksum covers everything before it. The key
 * list is binary: its version number, the packed keys and a checksum.
 */
#include "storage/chunkstore/state_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/log.h"
#include "storage/chunkstore/chunkstore_private.h"

constexpr int TEXT_MAX = 128;
#define POSITION "mark 1 %" PRId64 " %" PRId64 " %" PRId64 " "
#define EPOCH	 "epoch 1 %" PRId64 " "

constexpr size_t KEYS_HEAD = sizeof(int64_t);
constexpr size_t KEYS_CRC = sizeof(uint32_t);
constexpr size_t KEYS_MAX = KEYS_HEAD + (size_t)PEER_LIST_MAX * PEER_ENTRY_BYTES + KEYS_CRC;

/* Loads a file's text without its checksum, or "" if the file is missing or damaged. */
static void load(struct chunkstore *s, const char *file, char text[TEXT_MAX])
{
	size_t len = 0;
	unsigned crc;
	int rc = s->disk->ops->load(s->disk, file, text, TEXT_MAX - 1, &len);

	text[rc < 0 ? 0 : len] = '\0';
	if (rc == -ENOENT)
		return;
	if (rc == 0 && len > 9 && sscanf(text + len - 9, "%8x\n", &crc) == 1 &&
	    crc == crc32c_add(0, text, len - 9)) {
		text[len - 9] = '\0';
		return;
	}
	log_warn("cannot read a cluster state file", "file=%s err=\"%s\"", file,
		 err_text(rc < 0 ? rc : ERR_CORRUPT));
	text[0] = '\0';
}

static int save(struct chunkstore *s, const char *file, char text[TEXT_MAX], int len)
{
	len += snprintf(text + len, (size_t)(TEXT_MAX - len), "%08x\n",
			crc32c_add(0, text, (size_t)len));
	return s->disk->ops->save(s->disk, file, text, (size_t)len);
}

void pg_position_load(struct chunkstore *s, struct pg_position *out)
{
	struct pg_position m = {};
	char text[TEXT_MAX];

	memset(out, 0, sizeof(*out));
	load(s, "mark", text);
	if (sscanf(text, POSITION, &m.adoption, &m.wal_end, &m.gen) == 3)
		*out = m;
}

int pg_position_save(struct chunkstore *s, const struct pg_position *p)
{
	char text[TEXT_MAX];

	return save(s, "mark", text,
		    snprintf(text, TEXT_MAX, POSITION, p->adoption, p->wal_end, p->gen));
}

int64_t map_epoch_load(struct chunkstore *s)
{
	int64_t epoch = 0;
	char text[TEXT_MAX];

	load(s, "epoch", text);
	return sscanf(text, EPOCH, &epoch) == 1 && epoch > 0 ? epoch : 0;
}

int map_epoch_save(struct chunkstore *s, int64_t epoch)
{
	char text[TEXT_MAX];

	return save(s, "epoch", text, snprintf(text, TEXT_MAX, EPOCH, epoch));
}

void key_list_load(struct chunkstore *s, unsigned char **held, struct peer_list *out)
{
	unsigned char *bytes = xcalloc(1, KEYS_MAX);
	size_t len = 0;
	int rc = s->disk->ops->load(s->disk, "keys", bytes, KEYS_MAX, &len);
	int64_t number;
	uint32_t crc;

	*held = bytes;
	memset(out, 0, sizeof(*out));
	if (rc == -ENOENT)
		return;
	if (rc == 0 && len >= KEYS_HEAD + KEYS_CRC) {
		memcpy(&number, bytes, KEYS_HEAD);
		memcpy(&crc, bytes + len - KEYS_CRC, KEYS_CRC);
		if (crc == crc32c_add(0, bytes, len - KEYS_CRC) &&
		    peer_list_read(number, bytes + KEYS_HEAD, len - KEYS_HEAD - KEYS_CRC,
				   out) == 0)
			return;
	}
	log_warn("cannot read the saved list of cluster keys", "err=\"%s\"",
		 err_text(rc < 0 ? rc : ERR_CORRUPT));
}

int key_list_save(struct chunkstore *s, const struct peer_list *list)
{
	size_t len = (size_t)list->count * PEER_ENTRY_BYTES;
	unsigned char *bytes = xmalloc(KEYS_HEAD + len + KEYS_CRC);
	uint32_t crc;
	int rc;

	memcpy(bytes, &list->number, KEYS_HEAD);
	if (len > 0)
		memcpy(bytes + KEYS_HEAD, list->packed, len);
	crc = crc32c_add(0, bytes, KEYS_HEAD + len);
	memcpy(bytes + KEYS_HEAD + len, &crc, KEYS_CRC);
	rc = s->disk->ops->save(s->disk, "keys", bytes, KEYS_HEAD + len + KEYS_CRC);
	free(bytes);
	return rc;
}
