/* Each key encrypts exactly one message, so no nonce is ever used twice with the same key. */
#include "proto/wire/chunk_cipher.h"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include "proto/async/buf.h"

/* Writes c->tag when it encrypts, and verifies it when it decrypts. */
static bool run_gcm(bool encrypt, const struct wire_pair *pair, struct buf *const *from,
		    struct buf *const *to, unsigned count, struct chunk_cipher *c)
{
	EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
	unsigned char associated[WIRE_PAIR_BYTES];
	int n;
	bool ok;

	wire_pair_pack(associated, 0, pair);
	ok = ctx != NULL &&
	     EVP_CipherInit_ex(ctx, EVP_aes_128_gcm(), NULL, c->key, c->nonce, encrypt) == 1 &&
	     EVP_CipherUpdate(ctx, NULL, &n, associated, sizeof(associated)) == 1;
	for (unsigned i = 0; ok && i < count; i++)
		ok = EVP_CipherUpdate(ctx, to[i]->data, &n, from[i]->data, (int)from[i]->len);
	if (!encrypt)
		ok = ok &&
		     EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, sizeof(c->tag), c->tag);
	ok = ok && EVP_CipherFinal_ex(ctx, associated, &n) == 1; /* GCM outputs nothing here */
	if (encrypt)
		ok = ok &&
		     EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, sizeof(c->tag), c->tag);
	EVP_CIPHER_CTX_free(ctx);
	return ok;
}

void chunk_encrypt(const struct wire_pair *pair, struct buf *const *from, struct buf *const *to,
		   unsigned count, struct chunk_cipher *out)
{
	if (RAND_bytes(out->key, sizeof(out->key)) != 1 ||
	    RAND_bytes(out->nonce, sizeof(out->nonce)) != 1 ||
	    !run_gcm(true, pair, from, to, count, out))
		fatal("cannot encrypt a chunk");
}

bool chunk_decrypt(const struct wire_pair *pair, struct buf *const *from, struct buf *const *to,
		   unsigned count, const struct chunk_cipher *cipher)
{
	struct chunk_cipher c = *cipher;

	return run_gcm(false, pair, from, to, count, &c);
}
