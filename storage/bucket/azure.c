/*
 * The Azure Blob Storage dialect: addresses, keys, listing requests and multipart uploads.
 *
 * Every object is a block blob. Azure has no upload IDs: a part is an uncommitted block of the
 * blob, and Put Block List commits the blocks that it names. Each part gets a random block ID,
 * which callers record as its ETag. Neither another upload to the same key nor a delayed
 * request can therefore replace the bytes of a recorded part.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "proto/base/hex.h"
#include "proto/model/base64.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket_private.h"

#define KEY_LINES "the line AZURE_STORAGE_KEY=... or AZURE_STORAGE_SAS_TOKEN=..."
constexpr int SAS_NOTICE_S = 7 * 86400;
constexpr int RANDOM_BYTES = 12;
/*
 * A block ID consists of the random bytes and the part's number. All IDs of a blob must have
 * one length, and be valid base64, as any 32 hexadecimal digits are.
 */
constexpr int BLOCK_ID_LEN = 2 * RANDOM_BYTES + 8;

static struct s3_address address_of(struct arena *a, const char *endpoint)
{
	const char *addressing = settings()->bucket_addressing, *account = azure_account(a);
	const char *origin =
		*endpoint != '\0'
			? endpoint
			: arena_printf(a, "https://%s.blob.core.windows.net", account);
	const char *host = strstr(origin, "://") + 3;
	bool emulator = strcmp(addressing, "auto") == 0
				? s3_host_is_address(host) || strchr(host, '.') == NULL
				: strcmp(addressing, "path") == 0 && *endpoint != '\0';

	return (struct s3_address){arena_memdup(a, origin, (size_t)(host - origin)), host,
				   arena_printf(a, "%s%s/%s", emulator ? "/" : "",
						emulator ? account : "", azure_container(a))};
}

static void check_settings(void)
{
	if (!role_source_is("file") && strncmp(settings()->bucket_endpoint, "http:", 5) == 0)
		settings_wrong("bucket.endpoint",
			       "must start with https://, because an identity sends its access "
			       "token with each request");
}

static bool has_signature(const char *text)
{
	return strncmp(text, "sig=", 4) == 0 || strstr(text, "&sig=") != NULL;
}

static const char *check_sas(struct arena *a, struct s3_keys *keys)
{
	const char *sas = keys->token + (*keys->token == '?');
	int64_t expires = azure_sas_time(a, sas, "se");
	/* A short-lived SAS that is replaced on schedule causes no warning. */
	int64_t notice = MIN(SAS_NOTICE_S, MAX(expires - azure_sas_time(a, sas, "st"), 0) / 4);

	if (strstr(sas, "SharedAccessSignature=") != NULL)
		return "AZURE_STORAGE_SAS_TOKEN must be a SAS, not a connection string; copy "
		       "only the part after SharedAccessSignature=";
	if (strpbrk(sas, " #?\"<>") != NULL || !has_signature(sas))
		return "AZURE_STORAGE_SAS_TOKEN must be the query of a SAS URL (the part after "
		       "'?'), including its parameter sig";
	if (strchr(sas, '+') != NULL)
		return "AZURE_STORAGE_SAS_TOKEN must be percent-encoded; "
		       "replace each '+' with %2B";
	/* A client that received this SAS could read and change all objects. */
	*keys = (struct s3_keys){.id = "",
				 .secret = "",
				 .token = sas,
				 .sas_warn_at = expires - notice,
				 .sas_expires_at = expires,
				 .cannot_presign = "a SAS cannot sign URLs"};
	return NULL;
}

static const char *check_keys(struct arena *a, struct s3_keys *keys)
{
	struct slice bytes;

	if (keys->secret == NULL && keys->token == NULL)
		return "expected " KEY_LINES;
	if (keys->secret != NULL && keys->token != NULL)
		return "AZURE_STORAGE_KEY and AZURE_STORAGE_SAS_TOKEN are both set; "
		       "keep only one";
	if (keys->token != NULL)
		return check_sas(a, keys);
	if (has_signature(keys->secret))
		return "AZURE_STORAGE_KEY contains a SAS; use AZURE_STORAGE_SAS_TOKEN instead";
	if (base64_decode(a, BASE64_STANDARD, keys->secret, strlen(keys->secret), &bytes) < 0)
		return "AZURE_STORAGE_KEY must be an account key in base64, "
		       "not a connection string; copy only the value of AccountKey";
	keys->id = "";
	/* The one field is the name of a stored access policy. */
	keys->signer = (struct azure_signer){.key = keys->secret, .fields = "\n", .query = ""};
	return NULL;
}

static const char *list_query(struct arena *a, const char *prefix, const char *token)
{
	return arena_printf(a, "comp=list%s%s&maxresults=1000%s%s&restype=container",
			    token != NULL ? "&marker=" : "",
			    token != NULL ? uri_escape(a, token, "") : "",
			    *prefix != '\0' ? "&prefix=" : "", uri_escape(a, prefix, ""));
}

static void random_hex(char *out)
{
	unsigned char bytes[RANDOM_BYTES];

	if (getrandom(bytes, sizeof(bytes), 0) != sizeof(bytes))
		fatal("getrandom failed");
	hex_encode(bytes, sizeof(bytes), out);
}

static int await_create(struct bucket *, struct s3_request *q, char *upload_id)
{
	random_hex(upload_id);
	return s3_check_writable(q);
}

static int await_part(struct bucket *b, struct s3_request *q, const char *, unsigned number,
		      char *etag)
{
	char query[BLOCK_ID_LEN + 32];
	int rc;

	random_hex(etag);
	snprintf(etag + 2 * RANDOM_BYTES, 9, "%08x", number);
	snprintf(query, sizeof(query), "blockid=%.32s&comp=block", etag);
	q->query = query;
	rc = await_s3_request(b, q);
	q->query = NULL;
	return rc;
}

/* A recorded ETag may come from an S3 store that the registry has left. */
static bool is_block_id(const char *etag, size_t number)
{
	return strspn(etag, "0123456789abcdef") == BLOCK_ID_LEN && etag[BLOCK_ID_LEN] == '\0' &&
	       strtoul(etag + 2 * RANDOM_BYTES, NULL, 16) == number;
}

/* `Latest` also finds committed blocks, so a retry after a lost response succeeds. */
static int await_complete(struct bucket *b, struct s3_request *q, const char *,
			  const char *const *etags, size_t count, char *etag)
{
	struct arena *a = arena_new();
	char *text = arena_alloc(a, (count + 2) * (BLOCK_ID_LEN + 32));
	char *end = stpcpy(text, "<?xml version=\"1.0\" encoding=\"utf-8\"?><BlockList>");
	struct bucket_body body = {};
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (is_block_id(etags[i], i + 1))
			end = stpcpy(stpcpy(stpcpy(end, "<Latest>"), etags[i]), "</Latest>");
		else
			rc = s3_fail(&q->error, ERR_CONFLICT,
				     "%.200s: part %zu is not a block of this upload", q->key,
				     i + 1);
	}
	body.bytes = (struct slice){text, (size_t)(stpcpy(end, "</BlockList>") - text)};
	q->query = "comp=blocklist";
	q->body = &body;
	if (rc == 0)
		rc = await_s3_request(b, q);
	q->body = NULL;
	arena_free(a);
	if (rc == 0 && etag != NULL)
		s3_parse_etag(outgoing_header(q->response, "ETag"), etag);
	return rc;
}

/*
 * No request discards only the uncommitted blocks, and the blob may be complete. Azure drops
 * them after a week, or when the blob is written.
 */
static int await_abort(struct bucket *, struct s3_request *q, const char *)
{
	return s3_check_writable(q);
}

const struct bucket_dialect azure_dialect = {
	.url_names = 2,
	.address_of = address_of,
	.check_settings = check_settings,
	/* The account's name is accepted, but bucket.url decides. */
	.key_names = {"AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN"},
	.key_lines = KEY_LINES,
	.check_keys = check_keys,
	.role_source = azure_role_source,
	.await_role_keys = await_azure_keys,
	.op_names = {[S3_LIST] = "List Blobs",
		     [S3_CREATE] = "Put Block",
		     [S3_PART] = "Put Block",
		     [S3_COMPLETE] = "Put Block List"},
	.sign = azure_sign,
	.sign_query = azure_sign_query,
	.classify = azure_classify,
	.list_query = list_query,
	.list_root = "EnumerationResults",
	.parse_listing = azure_parse_listing,
	.await_create = await_create,
	.await_part = await_part,
	.await_complete = await_complete,
	.await_abort = await_abort,
	.keys_hint = "Check that the key, the SAS or the identity belongs to the account "
		     "in bucket.url, is on one line, and has not expired.",
	.permissions = "access through the account's firewall, and the role Storage Blob "
		       "Data Contributor (for a SAS, the permissions rwdl)",
};
