/* Generates token signing keys. Each call generates one, and signing_key_create() decides
 * whether it is stored. */
#include "metadb/credentials/signing_keys.h"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <string.h>

#include "metadb/core/query.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/hex.h"

/* A key signs for thirty days and verifies for another thirty. It is published ten minutes
 * before it signs; gateways poll every thirty seconds. */
#define PERIOD_SQL "interval '30 days'"
#define LEAD_SQL   "interval '10 minutes'"

void signing_key_generate(struct signing_key *key)
{
	size_t len = SIGNING_KEY_BYTES;
	EVP_PKEY *pair = NULL;

	if (RAND_bytes(key->seed, SIGNING_KEY_BYTES) == 1)
		pair = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, key->seed,
						    SIGNING_KEY_BYTES);
	if (pair == NULL || EVP_PKEY_get_raw_public_key(pair, key->public, &len) != 1)
		fatal("cannot generate an Ed25519 key");
	EVP_PKEY_free(pair);
	key->has_seed = true;
}

static int await_create(struct metadb *db, bool replace)
{
	struct arena *a = arena_new();
	char digits[2 * SIGNING_KEY_BYTES + 1];
	const char *seed = digits;
	struct signing_key key;
	int rc;

	signing_key_generate(&key);
	hex_encode(key.seed, SIGNING_KEY_BYTES, digits);
	rc = await_secret_encrypt(db, a, SECRET_SIGNING_SEED, &seed);
	if (rc == 0)
		rc = await_db_bool(db, DB_WRITE("SELECT signing_key_create($1, $2, " PERIOD_SQL
						", " LEAD_SQL ", $3)",
						seed, db_bytes(key.public, SIGNING_KEY_BYTES),
						replace));
	explicit_bzero(&key, sizeof(key));
	explicit_bzero(digits, sizeof(digits));
	arena_free(a);
	return rc;
}

int await_signing_key_rotate(struct metadb *db)
{
	return await_create(db, false);
}

int await_signing_keys_replace(struct metadb *db)
{
	int rc = await_create(db, true);

	return rc == 0 ? ERR_CONFLICT : rc;
}
