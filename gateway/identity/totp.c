/* Generates TOTP secrets and verifies their codes. */
#include "gateway/identity/totp.h"

#include <endian.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/log.h"

constexpr int KEY_BYTES = 20;
constexpr int DIGITS = 6;
constexpr int STEP_SECONDS = 30;

static const char base32[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

void totp_secret_make(char secret[TOTP_SECRET_LEN + 1])
{
	if (RAND_bytes((unsigned char *)secret, TOTP_SECRET_LEN) != 1)
		fatal("cannot generate random bytes for a two-factor secret");
	for (size_t i = 0; i < TOTP_SECRET_LEN; i++)
		secret[i] = base32[secret[i] & 31];
	secret[TOTP_SECRET_LEN] = '\0';
}

/* RFC 4226, section 5.3. */
static bool code_matches(const unsigned char key[KEY_BYTES], int64_t step, const char *code)
{
	uint64_t counter = htobe64((uint64_t)step);
	unsigned char mac[SHA_DIGEST_LENGTH];
	char expected[DIGITS + 1];
	uint32_t word;

	if (HMAC(EVP_sha1(), key, KEY_BYTES, (const unsigned char *)&counter, sizeof(counter),
		 mac, NULL) == NULL)
		return false;
	memcpy(&word, mac + (mac[sizeof(mac) - 1] & 15), sizeof(word));
	snprintf(expected, sizeof(expected), "%06u", (be32toh(word) & 0x7fffffff) % 1000000);
	return CRYPTO_memcmp(expected, code, DIGITS) == 0;
}

int64_t totp_find_step(const char *secret, const char *code, int64_t now)
{
	unsigned char key[KEY_BYTES] = {};
	int64_t found = 0;

	if (strspn(secret, base32) != TOTP_SECRET_LEN || secret[TOTP_SECRET_LEN] != '\0' ||
	    strlen(code) != DIGITS)
		return 0;
	for (size_t bit = 0; bit < 8 * sizeof(key); bit++)
		if ((strchr(base32, secret[bit / 5]) - base32) & (16 >> bit % 5))
			key[bit / 8] |= (unsigned char)(128 >> bit % 8);
	for (int64_t step = now / STEP_SECONDS - 1; step <= now / STEP_SECONDS + 1; step++)
		if (code_matches(key, step, code))
			found = step;
	OPENSSL_cleanse(key, sizeof(key));
	return found;
}
