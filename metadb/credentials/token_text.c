/*
 * The text of a token:  p h _ | 34 random of base 62 | 6 of checksum, base 62.
 *
 * Random characters are drawn by rejection, so all are equally likely.
 */
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <string.h>

#include "metadb/credentials/token_text.h"
#include "metadb/credentials/tokens.h"
#include "proto/base/crc32c.h"
#include "proto/model/digest.h"

constexpr int CHECKSUM_LEN = 6;
constexpr int BODY_LEN = TOKEN_TEXT_LEN - CHECKSUM_LEN;

static const char ALPHABET[] = TOKEN_ALPHABET;

static void checksum(const char *body, char out[CHECKSUM_LEN])
{
	uint32_t crc = crc32c_add(0, body, BODY_LEN);

	for (int i = CHECKSUM_LEN - 1; i >= 0; i--) {
		out[i] = ALPHABET[crc % 62];
		crc /= 62;
	}
}

bool token_shaped(const char *text, size_t len)
{
	char sum[CHECKSUM_LEN];

	if (len != TOKEN_TEXT_LEN || memcmp(text, TOKEN_PREFIX, TOKEN_PREFIX_LEN) != 0)
		return false;
	for (size_t i = TOKEN_PREFIX_LEN; i < len; i++)
		if (text[i] == '\0' || strchr(ALPHABET, text[i]) == NULL)
			return false;
	checksum(text, sum);
	return memcmp(text + BODY_LEN, sum, CHECKSUM_LEN) == 0;
}

void token_hash(const char *text, size_t len, unsigned char hash[TOKEN_HASH_BYTES])
{
	sha256_of(text, len, hash);
}

void token_make(char text[TOKEN_TEXT_LEN + 1])
{
	unsigned char random[64];
	size_t at = TOKEN_PREFIX_LEN;

	memcpy(text, TOKEN_PREFIX, TOKEN_PREFIX_LEN);
	while (at < BODY_LEN) {
		if (RAND_bytes(random, sizeof(random)) != 1)
			fatal("cannot generate random bytes for a token");
		for (size_t i = 0; i < sizeof(random) && at < BODY_LEN; i++)
			if (random[i] < 4 * 62)
				text[at++] = ALPHABET[random[i] % 62];
	}
	checksum(text, text + BODY_LEN);
	text[TOKEN_TEXT_LEN] = '\0';
	OPENSSL_cleanse(random, sizeof(random));
}
