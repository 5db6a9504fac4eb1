/* Base64 with libsodium. These functions have no state, so they need no sodium_init(). */
#include "proto/model/base64.h"

#include <sodium.h>

static int variant_of(enum base64_alphabet alphabet, bool padded)
{
	if (alphabet == BASE64_URL)
		return sodium_base64_VARIANT_URLSAFE_NO_PADDING;
	return padded ? sodium_base64_VARIANT_ORIGINAL
		      : sodium_base64_VARIANT_ORIGINAL_NO_PADDING;
}

int base64_decode(struct arena *a, enum base64_alphabet alphabet, const char *text, size_t len,
		  struct slice *out)
{
	int variant = variant_of(alphabet, len > 0 && text[len - 1] == '=');
	size_t size = len / 4 * 3 + 2;
	unsigned char *bytes = arena_alloc(a, size + 1);

	/* libsodium 1.0.18 reads every byte above 127 as the last letter of the alphabet. */
	for (size_t i = 0; i < len; i++) {
		if ((unsigned char)text[i] > 127)
			return ERR_SYNTAX;
	}
	if (sodium_base642bin(bytes, size, text, len, NULL, &size, NULL, variant) < 0)
		return ERR_SYNTAX;
	*out = (struct slice){(const char *)bytes, size};
	return 0;
}

const char *base64_encode(struct arena *a, enum base64_alphabet alphabet, const void *data,
			  size_t len)
{
	int variant = variant_of(alphabet, true);
	size_t size = sodium_base64_encoded_len(len, variant);

	return sodium_bin2base64(arena_alloc(a, size), size, data, len, variant);
}
