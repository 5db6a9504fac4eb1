/*
 * Encrypts and decrypts stored secrets with AES-256-GCM, and parses key files. Nonces are
 * random, which is safe for 2^32 values per key.
 */
#include "proto/model/secret_cipher.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <string.h>

#include "proto/base/hex.h"
#include "proto/base/prefix.h"

#define PREFIX	   "packhouse:v"
#define ESCAPED	   PREFIX "0:"
#define ENCRYPTED  PREFIX "1:"
#define HEADER_LEN (sizeof(ENCRYPTED) - 1 + SECRET_ID_DIGITS + 1)
constexpr int NONCE_BYTES = 12;
constexpr int TAG_BYTES = 16;
#define WHITE_SPACE " \t\r\n"
#define BOM	    "\xef\xbb\xbf"

static void wipe_key(void *key)
{
	explicit_bzero(key, sizeof(struct secret_key));
}

static void set_key_id(struct secret_key *key)
{
	static const unsigned char label[] = "packhouse key id";
	unsigned char mac[EVP_MAX_MD_SIZE];

	if (HMAC(EVP_sha256(), key->bytes, SECRET_KEY_BYTES, label, sizeof(label) - 1, mac,
		 NULL) == NULL)
		fatal("cannot compute an HMAC");
	hex_encode(mac, SECRET_ID_DIGITS / 2, key->id);
}

int keyring_parse(struct arena *a, const char *text, struct keyring *out)
{
	struct secret_key *keys =
		arena_alloc(a, (strlen(text) / SECRET_KEY_DIGITS + 1) * sizeof(*keys));
	size_t line = 1;

	*out = (struct keyring){.key = keys};
	while (*text != '\0') {
		size_t len = strcspn(text, WHITE_SPACE);
		struct secret_key *key = &keys[out->count];

		if (len == 0) {
			line += *text == '\n';
			len = 1;
		} else if (strncmp(text, BOM, strlen(BOM)) == 0) { /* of a concatenated file */
			len = strlen(BOM);
		} else if (len == SECRET_KEY_DIGITS &&
			   hex_decode(text, SECRET_KEY_BYTES, key->bytes)) {
			arena_defer(a, wipe_key, key);
			set_key_id(key);
			out->count++;
		} else if (out->bad_line == 0) {
			out->bad_line = line;
		}
		text += len;
	}
	return out->bad_line == 0 ? 0 : ERR_SYNTAX;
}

const struct secret_key *keyring_find(const struct keyring *ring, const char *id)
{
	for (size_t i = 0; i < ring->count; i++)
		if (strcmp(ring->key[i].id, id) == 0)
			return &ring->key[i];
	return NULL;
}

const char *secret_key_generate(struct arena *a)
{
	unsigned char bytes[SECRET_KEY_BYTES];
	char *text = arena_alloc(a, SECRET_KEY_DIGITS + 1);

	if (RAND_bytes(bytes, sizeof(bytes)) != 1)
		fatal("cannot generate a random key");
	hex_encode(bytes, sizeof(bytes), text);
	explicit_bzero(bytes, sizeof(bytes));
	return text;
}

/* Encrypts or decrypts in place. `data` is the nonce, `len` bytes of text and the tag. */
static bool run_gcm(bool encrypt, const struct secret_key *key, const char *associated,
		    unsigned char *data, size_t len)
{
	EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
	unsigned char *text = data + NONCE_BYTES;
	unsigned char *tag = text + len;
	int n;
	bool ok = ctx != NULL &&
		  EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, key->bytes, data, encrypt) &&
		  EVP_CipherUpdate(ctx, NULL, &n, (const unsigned char *)associated,
				   (int)strlen(associated)) &&
		  EVP_CipherUpdate(ctx, text, &n, text, (int)len) &&
		  (encrypt || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag)) &&
		  EVP_CipherFinal_ex(ctx, tag, &n) &&
		  (!encrypt || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, tag));

	EVP_CIPHER_CTX_free(ctx);
	return ok;
}

static const char *associated_data(struct arena *a, const struct secret_key *key,
				   const char *purpose)
{
	return arena_printf(a, ENCRYPTED "%s:%s", key->id, purpose);
}

const char *secret_encode(struct arena *a, const struct secret_key *key, const char *purpose,
			  const char *secret)
{
	size_t len = strlen(secret);
	size_t size = NONCE_BYTES + len + TAG_BYTES;
	unsigned char *data;
	char *digits;

	if (key == NULL || len == 0)
		return arena_printf(a, "%s%s", has_prefix(secret, PREFIX) ? ESCAPED : "",
				    secret);
	data = arena_alloc(a, size);
	digits = arena_alloc(a, 2 * size + 1);
	memcpy(data + NONCE_BYTES, secret, len + 1);
	if (RAND_bytes(data, NONCE_BYTES) != 1 ||
	    !run_gcm(true, key, associated_data(a, key, purpose), data, len))
		fatal("cannot encrypt a secret");
	hex_encode(data, size, digits);
	return arena_printf(a, ENCRYPTED "%s:%s", key->id, digits);
}

int secret_decode(struct arena *a, const struct keyring *ring, const char *purpose,
		  const char *stored, const char **secret)
{
	size_t total = strlen(stored);
	const struct secret_key *key;
	unsigned char *data;
	size_t size, len;

	if (!has_prefix(stored, PREFIX) || has_prefix(stored, ESCAPED)) {
		*secret = has_prefix(stored, ESCAPED) ? stored + strlen(ESCAPED) : stored;
		return 0;
	}
	size = total < HEADER_LEN ? 0 : (total - HEADER_LEN) / 2;
	if (!has_prefix(stored, ENCRYPTED) || size <= NONCE_BYTES + TAG_BYTES ||
	    total != HEADER_LEN + 2 * size || stored[HEADER_LEN - 1] != ':')
		return ERR_CORRUPT;
	key = keyring_find(ring, arena_memdup(a, stored + strlen(ENCRYPTED), SECRET_ID_DIGITS));
	if (key == NULL)
		return -ENOKEY;
	len = size - NONCE_BYTES - TAG_BYTES;
	data = arena_alloc(a, size);
	if (!hex_decode(stored + HEADER_LEN, size, data) ||
	    !run_gcm(false, key, associated_data(a, key, purpose), data, len))
		return ERR_CORRUPT;
	data[NONCE_BYTES + len] = '\0';
	*secret = (const char *)data + NONCE_BYTES;
	return 0;
}
