/*
 * Verifies imported secrets on the worker's hashing thread, and limits guessing.
 *
 * The limits count different secrets, not requests. A secret is charged when the gateway first
 * sees it, and refunded if it is correct. A thousand nodes with the same secret therefore cost
 * one attempt and one hash per worker at most, whether their secret is correct or outdated.
 *
 * While a limit is exceeded, the correct secret is refused as well. Otherwise the response
 * would still tell a guesser which secret is correct. So that guessers elsewhere cannot lock
 * out a cluster, an address that has logged in with a credential is subject only to its own
 * limit for that credential.
 *
 * The workers share what they have learned as sets of fingerprints: HMACs under a random key
 * that exists only in memory. A fingerprint covers the stored salt and hash, so it never
 * becomes outdated, and it says nothing about whether the token is still valid.
 */
#include "gateway/auth/imported_secret.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/random.h>

#include "gateway/auth/rate_table.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/async/thread_pool.h"
#include "proto/base/metrics.h"
#include "proto/base/utf8.h"

constexpr int ITERATIONS = 4096;
constexpr int SECRET_MAX = 256; /* Harbor allows 128 bytes */
constexpr int SET_SLOTS = 65536;

/* Wrong secrets per minute. */
constexpr int GUESSES_PER_PAIR = 10; /* for one credential from one address */
/* from all addresses that have not logged in with it */
constexpr int GUESSES_PER_CREDENTIAL = 60;
/* for all credentials that it has not logged in with */
constexpr int GUESSES_PER_ADDRESS = 1000;

struct fingerprint {
	uint64_t word[2]; /* selects a slot; is stored in it */
};

/* A new member replaces the one in its slot. */
struct fingerprint_set {
	_Atomic uint64_t slot[SET_SLOTS];
};

static struct {
	unsigned char key[32];
	struct rate_table *rates;
	struct fingerprint_set charged, correct, wrong; /* of a credential and a secret */
	struct fingerprint_set logged_in;		/* of a credential and an address */
} *shared;

struct attempt {
	const char *username, *secret;
	struct imported_secret stored;
	struct fingerprint of_secret, of_client;
	struct {
		struct rate_client client;
		unsigned limit;
	} bucket[2 * CLIENT_NETS_MAX + 1];
	unsigned bucket_count;
	int result;
};

void imported_secret_setup(void)
{
	shared = shared_memory_new(sizeof(*shared));
	shared->rates = rate_table_new();
	if (getrandom(shared->key, sizeof(shared->key), 0) != sizeof(shared->key))
		fatal("cannot get random bytes: %s", err_text(-errno));
}

bool imported_username_valid(const char *username)
{
	for (const char *c = username; *c != '\0'; c++)
		if ((unsigned char)*c < ' ' || *c == 0x7f || *c == ':')
			return false;
	return *username != '\0' && strlen(username) <= IMPORTED_USERNAME_MAX &&
	       utf8_valid(username);
}

/* Identifies the attempt's credential together with up to SECRET_MAX bytes. */
static struct fingerprint fingerprint(const struct attempt *at, const void *data, size_t len)
{
	struct {
		char username[IMPORTED_USERNAME_MAX + 1], salt[sizeof(at->stored.salt)];
		unsigned char hash[IMPORTED_HASH_BYTES], data[SECRET_MAX];
	} text = {};
	unsigned char mac[EVP_MAX_MD_SIZE];
	struct fingerprint out;

	memcpy(text.username, at->username, strlen(at->username));
	memcpy(text.salt, at->stored.salt, strlen(at->stored.salt));
	memcpy(text.hash, at->stored.hash, sizeof(text.hash));
	memcpy(text.data, data, len);
	if (HMAC(EVP_sha256(), shared->key, sizeof(shared->key), (const unsigned char *)&text,
		 sizeof(text) - SECRET_MAX + len, mac, NULL) == NULL)
		fatal("cannot compute an HMAC");
	memcpy(&out, mac, sizeof(out));
	out.word[1] |= 1; /* an empty slot is 0 */
	return out;
}

static bool set_has(struct fingerprint_set *set, struct fingerprint f)
{
	return set->slot[f.word[0] % SET_SLOTS] == f.word[1];
}

/* Returns true if the member is new. */
static bool set_add(struct fingerprint_set *set, struct fingerprint f)
{
	return atomic_exchange(&set->slot[f.word[0] % SET_SLOTS], f.word[1]) != f.word[1];
}

static void add_bucket(struct attempt *at, const uint64_t word[2], unsigned limit)
{
	at->bucket[at->bucket_count].client =
		(struct rate_client){RATE_GUESSES, {word[0], word[1]}};
	at->bucket[at->bucket_count++].limit = limit;
}

/* As for passwords, an IPv6 /48 counts as one address. */
static void choose_buckets(struct attempt *at, const struct request_client *client)
{
	struct client_net site[CLIENT_NETS_MAX];
	bool logged_in;

	for (unsigned i = 0; i < CLIENT_NETS_MAX; i++)
		site[i] = (struct client_net){
			{client->net[i].word[0] >> 16, client->net[i].word[1]}};
	at->of_client = fingerprint(at, site, sizeof(site));
	logged_in = set_has(&shared->logged_in, at->of_client);
	for (unsigned i = 0; i == 0 || i < client->net_count; i++) {
		struct fingerprint pair = fingerprint(at, &site[i], sizeof(site[i]));

		add_bucket(at, pair.word, GUESSES_PER_PAIR);
		if (!logged_in)
			add_bucket(at, site[i].word, GUESSES_PER_ADDRESS);
	}
	if (!logged_in) {
		struct fingerprint credential = fingerprint(at, "", 0);

		add_bucket(at, credential.word, GUESSES_PER_CREDENTIAL);
	}
}

static bool limit_exceeded(const struct attempt *at)
{
	struct rate_state s = {};

	for (unsigned i = 0; i < at->bucket_count && s.retry_after_ms == 0; i++)
		rate_look(shared->rates, &at->bucket[i].client, at->bucket[i].limit,
			  clock_now_us(), &s);
	return s.retry_after_ms > 0;
}

/* Runs on the hashing thread, where an earlier job may have verified the same secret. */
static void verify(void *arg)
{
	struct attempt *at = arg;
	unsigned char hash[IMPORTED_HASH_BYTES];

	if (set_has(&shared->correct, at->of_secret)) {
		at->result = 0;
	} else if (set_has(&shared->wrong, at->of_secret)) {
		at->result = ERR_DENIED;
	} else if (PKCS5_PBKDF2_HMAC(at->secret, (int)strlen(at->secret),
				     (const unsigned char *)at->stored.salt,
				     (int)strlen(at->stored.salt), ITERATIONS, EVP_sha256(),
				     sizeof(hash), hash) != 1) {
		at->result = ERR_UNAVAILABLE;
	} else {
		bool correct = CRYPTO_memcmp(hash, at->stored.hash, sizeof(hash)) == 0;

		set_add(correct ? &shared->correct : &shared->wrong, at->of_secret);
		at->result = correct ? 0 : ERR_DENIED;
	}
}

/* The charge precedes every wait and refusal, so that concurrent guesses cannot outrun it. */
static int await_verify(struct worker *w, struct attempt *at)
{
	static unsigned waiting;
	bool charged = set_add(&shared->charged, at->of_secret);
	struct rate_state s;

	for (unsigned i = 0; charged && i < at->bucket_count; i++)
		rate_charge(shared->rates, &at->bucket[i].client, at->bucket[i].limit,
			    clock_now_us(), &s);
	/* Half of the worker's requests remain available to other clients. */
	if (w->hashers == NULL || waiting > (unsigned)w->set->gateway_requests / 2)
		return -EBUSY;
	waiting++;
	await_work(w->hashers, "an imported secret's hash", verify, at);
	waiting--;
	for (unsigned i = 0; charged && at->result == 0 && i < at->bucket_count; i++)
		rate_refund(shared->rates, &at->bucket[i].client, at->bucket[i].limit);
	return at->result;
}

int await_imported_secret_login(struct request *rq, const char *username, const char *secret,
				struct credential *out)
{
	struct attempt at = {.username = username, .secret = secret};
	int rc;

	if (!imported_username_valid(username) || *secret == '\0' ||
	    strlen(secret) > SECRET_MAX)
		return ERR_DENIED;
	rc = await_imported_secret(rq->worker->metadb, username, &at.stored);
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? ERR_DENIED : rc;
	at.of_secret = fingerprint(&at, secret, strlen(secret));
	if (set_has(&shared->wrong, at.of_secret))
		return ERR_DENIED;
	choose_buckets(&at, &rq->client);
	if (limit_exceeded(&at))
		return ERR_LIMIT;
	rc = set_has(&shared->correct, at.of_secret) ? 0 : await_verify(rq->worker, &at);
	if (rc < 0)
		return rc;
	set_add(&shared->logged_in, at.of_client);
	*out = (struct credential){.form = CREDENTIAL_ID,
				   .token_id = at.stored.token_id,
				   .account_id = at.stored.account_id};
	return 0;
}

int auth_reply_unchecked(struct request *rq, int rc)
{
	if (rc == -EBUSY)
		request_excuse(rq);
	if (rc != ERR_LIMIT)
		return reply_failure(rq, rc, "checking the credential");
	metric_inc(M_RATE_ADDRESS);
	reply_header(rq, "Retry-After", "%d", RATE_WINDOW_MS / 1000 / GUESSES_PER_PAIR);
	return reply_error_by_kind(
		rq, TOOMANYREQUESTS,
		"too many wrong secrets were tried for this username or "
		"from this address: try again later, or log in with a token");
}
