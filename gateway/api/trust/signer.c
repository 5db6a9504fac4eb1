/*
 * Handlers of …/signers: the public keys and keyless identities that an owner trusts. Keys and
 * trusted roots are validated here, because a scanner could only report a failure later.
 */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/page.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/trust/signers.h"
#include "proto/base/prefix.h"
#include "proto/compute/compute.h"
#include "proto/json/json_arena.h"
#include "proto/model/base64.h"

constexpr int SIGNER_NAME_MAX = 64;
constexpr int KEY_TEXT_MAX = 8192;
constexpr int IDENTITY_MAX = 500;
constexpr int SOURCE_LIST_MAX = 100;
constexpr int ROOT_BYTES_MAX = 1024 * 1024;
constexpr int ROOT_CERTIFICATES = 2048;
#define ROOT_TYPE "application/vnd.dev.sigstore.trustedroot"
#define KEY_BEGIN "-----BEGIN PUBLIC KEY-----"
#define KEY_END	  "-----END PUBLIC KEY-----"
#define SPACE	  " \t\r\n"
#define PRIVATE_KEY_REFUSAL                                                                  \
	"[private_key_sent] contains a private key, which was not stored. Send only public " \
	"material, such as the file cosign.pub"

static bool is_name(const char *name)
{
	size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789._-");

	return len > 0 && len <= SIGNER_NAME_MAX && name[len] == '\0' &&
	       strchr("._-", name[0]) == NULL;
}

/* Returns NULL, or what is wrong with the key. */
static const char *check_key_type(const EVP_PKEY *key)
{
	char curve[32] = "";
	int bits = EVP_PKEY_get_bits(key);

	if (EVP_PKEY_is_a(key, "RSA") && bits >= 2048 && bits <= 4096)
		return NULL;
	if (EVP_PKEY_is_a(key, "EC") &&
	    EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) == 1 &&
	    (strcmp(curve, "prime256v1") == 0 || strcmp(curve, "secp384r1") == 0 ||
	     strcmp(curve, "secp521r1") == 0))
		return NULL;
	return "[key_type_unsupported] must be an ECDSA key (P-256, P-384 or P-521) or an "
	       "RSA key of 2048 to 4096 bits. Other types, including Ed25519, are not "
	       "supported";
}

/* Returns NULL, or what is wrong with the text. */
static const char *check_public_key(const char *text)
{
	const char *end = strstr(text, KEY_END), *problem;
	EVP_PKEY *key = NULL;

	if (strstr(text, "PRIVATE KEY") != NULL)
		return PRIVATE_KEY_REFUSAL;
	/* A header line, which has a colon, could make OpenSSL ask for a passphrase. */
	if (strlen(text) <= KEY_TEXT_MAX && strncmp(text, KEY_BEGIN, strlen(KEY_BEGIN)) == 0 &&
	    strchr(text, ':') == NULL && end != NULL &&
	    strspn(end + strlen(KEY_END), SPACE) == strlen(end + strlen(KEY_END))) {
		BIO *in = BIO_new_mem_buf(text, -1);

		key = PEM_read_bio_PUBKEY(in, NULL, NULL, NULL);
		BIO_free(in);
	}
	problem = key != NULL ? check_key_type(key)
			      : "[public_key_invalid] must be one public key in PEM format, "
				"beginning with " KEY_BEGIN;
	EVP_PKEY_free(key);
	ERR_clear_error();
	return problem;
}

static bool decode_raw_bytes(struct arena *a, const json_t *holder, struct slice *out)
{
	const char *text = json_string_value(json_object_get(holder, "rawBytes"));

	return text != NULL &&
	       base64_decode(a, BASE64_STANDARD, text, strlen(text), out) == 0 && out->len > 0;
}

/* Parsing a certificate is slow, so *budget limits their number. */
static bool is_authority(struct arena *a, const json_t *authority, int *budget)
{
	const json_t *chain =
		json_object_get(json_object_get(authority, "certChain"), "certificates");

	for (size_t i = 0; i < json_array_size(chain); i++) {
		const unsigned char *at;
		struct slice der;
		X509 *certificate;

		if (--*budget < 0 || !decode_raw_bytes(a, json_array_get(chain, i), &der))
			return false;
		at = (const unsigned char *)der.data;
		certificate = d2i_X509(NULL, &at, (long)der.len);
		ERR_clear_error();
		if (certificate == NULL)
			return false;
		X509_free(certificate);
	}
	return json_array_size(chain) > 0;
}

static bool is_log(struct arena *a, const json_t *log)
{
	struct slice der;

	return decode_raw_bytes(a, json_object_get(log, "publicKey"), &der) &&
	       json_is_string(json_object_get(json_object_get(log, "logId"), "keyId"));
}

/* Returns NULL, or what is wrong with this member of a trusted root. */
static const char *check_root_member(struct arena *a, const char *name, const json_t *list,
				     int *budget)
{
	bool logs = strcmp(name, "tlogs") == 0 || strcmp(name, "ctlogs") == 0;

	if (strcmp(name, "mediaType") == 0)
		return NULL;
	if (!json_is_array(list) || (!logs && strcmp(name, "certificateAuthorities") != 0 &&
				     strcmp(name, "timestampAuthorities") != 0))
		return "[trusted_root_invalid] can have only mediaType and the arrays "
		       "certificateAuthorities, timestampAuthorities, tlogs and ctlogs";
	for (size_t i = 0; i < json_array_size(list); i++) {
		if (logs && !is_log(a, json_array_get(list, i)))
			return arena_printf(
				a, "needs publicKey.rawBytes and logId.keyId in %s[%zu]", name,
				i);
		if (!logs && !is_authority(a, json_array_get(list, i), budget))
			return arena_printf(
				a,
				"needs valid certificates in %s[%zu].certChain. A trusted root "
				"can have at most %d certificates",
				name, i, ROOT_CERTIFICATES);
	}
	return NULL;
}

static const char *dump(struct arena *a, const json_t *json)
{
	char *text = json_dumps(json, JSON_COMPACT | JSON_ENCODE_ANY);

	arena_defer(a, free, text);
	return text != NULL ? text : "";
}

/* Returns NULL, or what is wrong with the trusted root. */
static const char *check_root(struct arena *a, json_t *root)
{
	const char *type = json_string_value(json_object_get(root, "mediaType"));
	const char *text = dump(a, root), *name, *problem;
	int budget = ROOT_CERTIFICATES;
	json_t *member;

	if (strstr(text, "PRIVATE KEY") != NULL)
		return PRIVATE_KEY_REFUSAL;
	if (strlen(text) > ROOT_BYTES_MAX)
		return "[too_large] must have at most 1 MiB";
	if (type == NULL || strncmp(type, ROOT_TYPE, strlen(ROOT_TYPE)) != 0)
		return "[trusted_root_invalid] must be a Sigstore trusted root, as `cosign "
		       "trusted-root create` writes it";
	json_object_foreach(root, name, member)
		if ((problem = check_root_member(a, name, member, &budget)) != NULL)
			return problem;
	if (json_array_size(json_object_get(root, "certificateAuthorities")) == 0)
		return "[trusted_root_invalid] must have a certificate authority; for the "
		       "public instance, use `cosign trusted-root create "
		       "--with-default-services`";
	if (json_array_size(json_object_get(root, "tlogs")) == 0 &&
	    json_array_size(json_object_get(root, "timestampAuthorities")) == 0)
		return "[trusted_root_invalid] must have a transparency log or a timestamp "
		       "authority, which proves that a short-lived certificate was valid at "
		       "the time of signing";
	return NULL;
}

struct root_check {
	struct arena *arena;
	json_t *root;
	const char *problem;
};

static void run_root_check(void *arg)
{
	struct root_check *check = arg;

	check->problem = check_root(check->arena, check->root);
}

/* Returns NULL, or what is wrong with the value of this field. */
static const char *check_field(const char *field, json_t *value)
{
	const char *text = json_is_string(value) ? json_string_value(value) : "";
	size_t len = 0;

	if (strcmp(field, "public_key") == 0)
		return check_public_key(text);
	while (text[len] > ' ' && text[len] <= '~')
		len++;
	if (len == 0 || len > IDENTITY_MAX || text[len] != '\0')
		return "[signer_identity_invalid] must have 1 to 500 printable ASCII "
		       "characters and no spaces";
	if (text[0] == '^')
		return "[signer_identity_invalid] must not be a regular expression; only * "
		       "is special";
	if (strcmp(field, "issuer") == 0 &&
	    (strchr(text, '*') != NULL ||
	     (strncmp(text, "https://", 8) != 0 && strncmp(text, "http://", 7) != 0)))
		return "[signer_issuer_invalid] must be the exact URL of the OpenID Connect "
		       "issuer, without wildcards";
	return NULL;
}

/* Returns NULL, or what is wrong with an entry of this list of a source. */
static const char *check_source_entry(const char *list, json_t *entry)
{
	const char *text = json_is_string(entry) ? json_string_value(entry) : "";
	size_t digits = strspn(text, "0123456789");

	if (strcmp(list, "repositories") == 0) {
		if (!has_prefix(text, "https://") && !has_prefix(text, "http://"))
			return "[source_repository_invalid] must contain URLs, such as "
			       "https://github.com/acme/*";
	} else if (strcmp(list, "refs") == 0) {
		if (!has_prefix(text, "refs/"))
			return "[source_ref_invalid] must contain full Git refs, such as "
			       "refs/heads/main or refs/tags/v*";
	} else if (digits == 0 || digits > 20 || text[digits] != '\0' || text[0] == '0') {
		return "[source_id_invalid] must contain numeric IDs as strings, such as "
		       "\"4242\"";
	}
	return check_field(list, entry);
}

/* The request's parameters were checked for unknown lists. Returns 0, or an error's status. */
static int check_source(struct request *rq, json_t *source)
{
	const char *name;
	json_t *list;

	if (json_object_size(source) == 0)
		return api_json_wrong(rq, "Signer", "source",
				      "[value_required] must have at least one list, "
				      "such as repositories");
	json_object_foreach(source, name, list) {
		const char *problem = NULL;

		if (json_array_size(list) == 0 || json_array_size(list) > SOURCE_LIST_MAX)
			return api_json_wrong(
				rq, "Signer", arena_printf(rq->arena, "source.%s", name),
				"[source_list_invalid limit] must be a list of 1 to %d entries",
				SOURCE_LIST_MAX);
		for (size_t i = 0; i < json_array_size(list) && problem == NULL; i++)
			problem = check_source_entry(name, json_array_get(list, i));
		if (problem != NULL)
			return api_json_wrong(rq, "Signer",
					      arena_printf(rq->arena, "source.%s", name), "%s",
					      reply_constant(rq, problem));
	}
	return 0;
}

/* Builds the document to store. Returns 0, or the status of an error response. */
static int await_read_document(struct request *rq, const json_t *body, const char **out)
{
	static const struct {
		const char *name, *type;
	} fields[] = {{"public_key", "key"},
		      {"issuer", "keyless"},
		      {"identity", "keyless"},
		      {"trusted_root", "keyless"}};
	const char *type = json_string_value(json_object_get(body, "type"));
	json_t *source = json_object_get(body, "source") ?: json_null(), *document;

	if (type == NULL)
		return api_json_wrong(rq, "Signer", "type", "must be key or keyless");
	document = arena_own_json(rq->arena, json_pack("{s:s}", "type", type));
	for (size_t i = 0; i < countof(fields); i++) {
		json_t *value = json_object_get(body, fields[i].name);
		bool needed = strcmp(fields[i].type, type) == 0;
		struct root_check check = {rq->arena, value, NULL};
		int rc = 0;

		if (needed != (value != NULL))
			return api_json_wrong(
				rq, "Signer", fields[i].name,
				needed ? "[value_required] "
					 "is required for a signer of the type %s"
				       : "is not allowed for a signer of the type %s",
				type);
		if (!needed)
			continue;
		if (strcmp(fields[i].name, "trusted_root") == 0)
			rc = await_compute(rq->body.len, run_root_check, &check);
		else
			check.problem = check_field(fields[i].name, value);
		if (rc < 0)
			return reply_failure(rq, rc, "checking a trusted root");
		if (check.problem != NULL)
			return api_json_wrong(rq, "Signer", fields[i].name, "%s",
					      reply_constant(rq, check.problem));
		json_object_set(document, fields[i].name, value);
	}
	if (!json_is_null(source) && strcmp(type, "keyless") != 0)
		return api_json_wrong(rq, "Signer", "source",
				      "[value_invalid] is not allowed for a signer with a key");
	if (!json_is_null(source))
		json_object_set(document, "source", source);
	*out = dump(rq->arena, document);
	return json_is_null(source) ? 0 : check_source(rq, source);
}

static int reply_lookup_failure(struct request *rq, int rc, const char *doing)
{
	return rc == ERR_NOT_FOUND ? reply_api_error(rq, 404, "Not Found")
				   : reply_failure(rq, rc, doing);
}

int api_signer_list(struct request *rq)
{
	struct retention_owner of = {};
	struct api_page page;
	struct signer_page found;
	int rc, status = api_page_read(rq, &page);

	if (status == 0)
		status = await_api_owner(rq, &of);
	if (status != 0)
		return status;
	rc = await_signers(rq->worker->metadb, rq->arena, of.account_id, page.offset, page.size,
			   &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing signers");
	api_page_link(rq, &page, found.total);
	return await_api_json_reply_text(rq, 200,
					 (struct slice){found.json, strlen(found.json)});
}

int api_signer_get(struct request *rq)
{
	const char *name = request_param(rq, "signer"), *text = "";
	struct retention_owner of;
	int rc = ERR_NOT_FOUND, status = await_api_owner(rq, &of);

	if (status != 0)
		return status;
	if (is_name(name))
		rc = await_signer(rq->worker->metadb, rq->arena, of.account_id, name, &text);
	return rc < 0 ? reply_lookup_failure(rq, rc, "reading a signer")
		      : api_json_reply_text(rq, 200, text, strlen(text));
}

int api_signer_put(struct request *rq)
{
	const char *name = request_param(rq, "signer"), *document = NULL;
	const struct actor who = auth_actor(rq);
	struct retention_owner of = {};
	struct signer_stored stored;
	json_t *body = NULL;
	int rc, status = await_api_owner(rq, &of);

	if (status == 0 && !is_name(name))
		status = api_json_wrong(rq, "Signer", "name",
					"[signer_name_invalid limit] must have 1 to %d "
					"lowercase letters, digits, dots, hyphens and "
					"underscores, and begin with a letter or digit",
					SIGNER_NAME_MAX);
	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = api_params_unchanged(rq, "name", name,
					      "Create another signer to use another name.");
	if (status == 0)
		status = await_read_document(rq, body, &document);
	if (status != 0)
		return status;
	rc = await_signer_put(rq->worker->metadb, rq->arena, &who, of.account_id, name,
			      document, &stored);
	if (rc == ERR_CONFLICT)
		return api_json_refuse(rq, "Signer", "name", "custom",
				       "[signer_limit] An owner can have at most 20 signers. "
				       "Delete one first");
	if (rc == ERR_PRECONDITION)
		return api_json_wrong(rq, "Signer", "source.repositories",
				      "[signer_source_required] is required, because the "
				      "identity does not name one owner. List the repositories "
				      "whose jobs may sign, such as https://github.com/acme/*");
	if (rc < 0)
		return reply_failure(rq, rc, "storing a signer");
	return api_json_reply_text(rq, stored.created ? 201 : 200, stored.document,
				   strlen(stored.document));
}

int api_signer_delete(struct request *rq)
{
	const char *name = request_param(rq, "signer"), *used_by = "";
	const struct actor who = auth_actor(rq);
	struct retention_owner of = {};
	int rc = ERR_NOT_FOUND, status = await_api_owner(rq, &of);

	if (status != 0)
		return status;
	if (is_name(name))
		rc = await_signer_remove(rq->worker->metadb, rq->arena, &who, of.account_id,
					 name, &used_by);
	if (rc < 0)
		return reply_lookup_failure(rq, rc, "deleting a signer");
	if (*used_by == '\0')
		return reply(rq, 204);
	/* The token may not be allowed to see the package's name. */
	if (strchr(used_by, '/') != NULL && !auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		used_by = "a package";
	return reply_api_error(rq, 409,
			       "[signer_in_use _ name] The pull policy of %s names the "
			       "signer %s. Remove the signer from that policy first.",
			       used_by, name);
}
