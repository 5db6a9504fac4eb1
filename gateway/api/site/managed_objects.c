/*
 * …/managed-objects: which configuration of `packhouse apply` manages which object.
 *
 * A fingerprint is an HMAC under the key that encrypts secrets, so a database dump does not
 * help to guess a secret. It is never returned, and it covers the caller's account, so only the
 * account that supplied a secret can test a guess.
 */
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/managed_objects.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/hex.h"

#define RESOURCE "ManagedObject"
constexpr int NAME_BYTES_MAX = 2400; /* fits an index entry */

/* The organization's ID, or 0 below /admin. */
static int64_t scope_of(const struct request *rq)
{
	return rq->org != NULL ? rq->org->account.id : 0;
}

/* Checks an entry, and replaces its `secret` by a `fingerprint`. Returns 0 or a status. */
static int await_fingerprint(struct request *rq, json_t *entry)
{
	static const struct secret_key no_key; /* the secrets themselves are unencrypted */
	const char *secret = json_string_value(json_object_get(entry, "secret")), *text;
	unsigned char mac[SHA256_DIGEST_LENGTH];
	char hex[2 * sizeof(mac) + 1];
	const struct secret_key *key;
	struct keyring ring;
	int rc, status = 0;
	const char *name = api_json_text(rq, entry, RESOURCE, "name", true, &status);

	if (status == 0 && strlen(name) > NAME_BYTES_MAX)
		status = api_json_wrong(rq, RESOURCE, "name", "must have at most %d bytes",
					NAME_BYTES_MAX);
	if (status != 0 || secret == NULL)
		return status;
	secrets_load_keys(rq->arena, &ring);
	rc = await_secrets_active_key(rq->worker->metadb, rq->arena, &ring, &key);
	if (rc < 0)
		return reply_failure(rq, rc, "computing the fingerprint of a secret");
	text = arena_printf(rq->arena, "managed_object.fingerprint %lld %zu %s %s",
			    (long long)rq->caller->account_id, strlen(name), name, secret);
	if (HMAC(EVP_sha256(), (key != NULL ? key : &no_key)->bytes, SECRET_KEY_BYTES,
		 (const unsigned char *)text, strlen(text), mac, NULL) == NULL)
		return reply_failure(rq, ERR_CORRUPT, "computing the fingerprint of a secret");
	hex_encode(mac, sizeof(mac), hex);
	json_object_del(entry, "secret");
	json_object_set_new(entry, "fingerprint", json_stringn(hex, 2 * sizeof(mac)));
	return 0;
}

int api_managed_object_list(struct request *rq)
{
	struct db_page found;
	struct api_page page;
	int rc = api_page_read(rq, &page);

	if (rc != 0)
		return rc;
	rc = await_managed_object_list(rq->worker->metadb, rq->arena, scope_of(rq), page.offset,
				       page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing managed objects")
		      : api_objects_reply(rq, &page, &found);
}

int api_managed_object_patch(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *body, *objects;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	api_json_text(rq, body, RESOURCE, "configuration", true, &status);
	objects = json_object_get(body, "objects");
	for (size_t i = 0; status == 0 && i < json_array_size(objects); i++) {
		json_object_del(json_array_get(objects, i), "fingerprint");
		status = await_fingerprint(rq, json_array_get(objects, i));
	}
	if (status != 0)
		return status;
	rc = await_managed_objects_change(rq->worker->metadb, &who, scope_of(rq),
					  api_fields(rq, body));
	if (rc == ERR_LIMIT)
		return reply_api_error(rq, 409, "At most %d objects can be recorded here",
				       MANAGED_OBJECTS_MAX);
	return rc < 0 ? reply_failure(rq, rc, "recording managed objects") : reply(rq, 204);
}

int api_managed_object_compare(struct request *rq)
{
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	api_json_text(rq, body, RESOURCE, "configuration", true, &status);
	if (status == 0)
		api_json_text(rq, body, RESOURCE, "secret", true, &status);
	if (status == 0)
		status = await_fingerprint(rq, body);
	if (status != 0)
		return status;
	rc = await_managed_object_matches(rq->worker->metadb, scope_of(rq), body);
	return rc < 0 ? reply_failure(rq, rc, "comparing a fingerprint")
		      : api_json_reply(rq, 200, json_pack("{sb}", "matches", rc));
}
