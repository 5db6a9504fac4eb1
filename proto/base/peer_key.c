/*
 * Parses and formats public keys, and searches packed key lists. A list must be sorted to be
 * accepted, so it is searched in place.
 */
#include "proto/base/peer_key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/hex.h"

int peer_key_parse(const char *text, struct peer_key *out)
{
	struct peer_key key = {.set = true};

	for (unsigned i = 0; i < PEER_KEY_BYTES; i++) {
		int high = hex_digit(text[2 * i]);
		int low = high < 0 ? -1 : hex_digit(text[2 * i + 1]);

		if (low < 0)
			return ERR_SYNTAX;
		key.bytes[i] = (unsigned char)(high << 4 | low);
	}
	text += PEER_KEY_TEXT - 1;
	if (*text != '\0' && *text != ',')
		return ERR_SYNTAX;
	*out = key;
	return 0;
}

void peer_key_print(const struct peer_key *key, char text[PEER_KEY_TEXT])
{
	text[0] = '\0';
	for (unsigned i = 0; i < PEER_KEY_BYTES && key->set; i++)
		snprintf(text + (size_t)2 * i, 3, "%02x", key->bytes[i]);
}

bool peer_key_same(const struct peer_key *a, const struct peer_key *b)
{
	return a->set == b->set &&
	       (!a->set || memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0);
}

static int compare_keys(const void *a, const void *b)
{
	return memcmp(a, b, PEER_KEY_BYTES);
}

int peer_list_read(int64_t number, const void *packed, size_t len, struct peer_list *out)
{
	size_t count = len / PEER_ENTRY_BYTES;
	const unsigned char *entry = packed;

	if (number < 0 || len % PEER_ENTRY_BYTES != 0 || count > PEER_LIST_MAX)
		return ERR_PROTOCOL;
	for (size_t i = 1; i < count; i++, entry += PEER_ENTRY_BYTES)
		if (compare_keys(entry, entry + PEER_ENTRY_BYTES) >= 0)
			return ERR_PROTOCOL;
	*out = (struct peer_list){number, packed, (unsigned)count};
	return 0;
}

static const unsigned char *find_entry(const struct peer_list *list, const struct peer_key *key)
{
	return !key->set || list->count == 0 ? NULL
					     : bsearch(key->bytes, list->packed, list->count,
						       PEER_ENTRY_BYTES, compare_keys);
}

/* Keepers are never on the list; cluster.keeper_keys names them. */
enum peer_kind peer_list_kind(const struct peer_list *list, const struct peer_key *key)
{
	const unsigned char *entry = find_entry(list, key);

	if (entry == NULL || entry[PEER_KEY_BYTES] > PEER_DAEMON)
		return PEER_UNKNOWN;
	return (enum peer_kind)entry[PEER_KEY_BYTES];
}

bool peer_list_revoked(const struct peer_list *list, const struct peer_key *key)
{
	const unsigned char *entry = find_entry(list, key);

	return entry != NULL && entry[PEER_KEY_BYTES] == PEER_UNKNOWN;
}
