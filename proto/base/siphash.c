/* SipHash with libsodium. This function has no state, so it needs no sodium_init(). */
#include "proto/base/siphash.h"

#include <sodium.h>

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the words are passed as bytes");

uint64_t siphash(const uint64_t key[2], const uint64_t *word, unsigned count)
{
	uint64_t hash;

	crypto_shorthash_siphash24((unsigned char *)&hash, (const unsigned char *)word,
				   count * sizeof(*word), (const unsigned char *)key);
	return hash;
}
