/* Signs a GitHub App's JSON Web Token with RS256. */
#include "proto/oidc/github_jwt.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#include "proto/model/base64.h"

constexpr int BITS_MIN = 2048;
constexpr int BITS_MAX = 8192;

/* GitHub accepts at most ten minutes. Both ends allow for a minute of clock skew. */
constexpr int BACKDATE_S = 60;
constexpr int LIFETIME_S = 540;

static const char *encode(struct arena *a, const char *text)
{
	return base64_encode(a, BASE64_URL, text, strlen(text));
}

const char *github_jwt_sign(struct arena *a, const char *pem, int64_t app_id, int64_t now)
{
	const char *claims = arena_printf(a, "{\"iat\":%lld,\"exp\":%lld,\"iss\":%lld}",
					  (long long)now - BACKDATE_S,
					  (long long)now + LIFETIME_S, (long long)app_id);
	const char *body =
		arena_printf(a, "%s.%s", encode(a, "{\"alg\":\"RS256\",\"typ\":\"JWT\"}"),
			     encode(a, claims));
	BIO *in = BIO_new_mem_buf(pem, -1);
	/* The empty passphrase keeps OpenSSL from prompting for one. */
	EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, (char[]){""});
	EVP_MD_CTX *ctx = EVP_MD_CTX_new();
	unsigned char signature[BITS_MAX / 8];
	size_t len = sizeof(signature);
	bool ok = key != NULL && ctx != NULL && EVP_PKEY_is_a(key, "RSA") &&
		  EVP_PKEY_get_bits(key) >= BITS_MIN && EVP_PKEY_get_bits(key) <= BITS_MAX &&
		  EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, key) == 1 &&
		  EVP_DigestSign(ctx, signature, &len, (const unsigned char *)body,
				 strlen(body)) == 1;

	EVP_MD_CTX_free(ctx);
	EVP_PKEY_free(key);
	BIO_free(in);
	ERR_clear_error();
	return ok ? arena_printf(a, "%s.%s", body, base64_encode(a, BASE64_URL, signature, len))
		  : NULL;
}
