/* Turns the store's error responses into result codes and printable reasons. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/base/log.h"
#include "storage/bucket/bucket_private.h"

static void make_printable(char *text)
{
	for (; *text != '\0'; text++)
		if (*text < ' ' || *text > '~')
			*text = '?';
}

int s3_fail(struct bucket_error *error, int result, const char *format, ...)
{
	char reason[sizeof(error->reason)]; /* an argument may be the old reason */
	va_list args;

	va_start(args, format);
	vsnprintf(reason, sizeof(reason), format, args);
	va_end(args);
	make_printable(reason);
	redact_tokens(reason);
	memcpy(error->reason, reason, strlen(reason) + 1);
	return result;
}

/* For a wrong signature, Azure's detail repeats the signature and the signed text. */
static void add_detail(struct bucket_error *error, const char *detail, const char *secret)
{
	if (strcasestr(detail, "string to sign") != NULL)
		detail = "The signature does not match.";
	if (*detail != '\0' && strstr(detail, "sig=") == NULL &&
	    (secret == NULL || strstr(detail, secret) == NULL))
		s3_fail(error, 0, "%s (%.*s)", error->reason,
			(int)MIN(strcspn(detail, "\r\n"), 200), detail);
}

void s3_describe(struct bucket_error *error, const char *what,
		 const struct outgoing_response *r, const struct xml *document,
		 const char *secret)
{
	const char *message = xml_text(document, "Message"), *end;
	const char *region = outgoing_header(r, "x-amz-bucket-region");

	error->status = r->status;
	snprintf(error->code, sizeof(error->code), "%s",
		 outgoing_header(r, "x-ms-error-code") ?: xml_text(document, "Code"));
	make_printable(error->code);
	if (secret != NULL && strstr(message, secret) != NULL)
		message = "";
	/* Azure appends an ID and the time, so that no two reasons would be equal. */
	end = strstr(message, "\nRequestId:") ?: strchr(message, '\0');
	s3_fail(error, 0, "%.200s: %d%s%s%s%.*s", what, r->status,
		*error->code != '\0' ? " " : "", error->code, *message != '\0' ? ": " : "",
		(int)MIN(end - message, 300), message);
	add_detail(error, xml_text(document, "AuthenticationErrorDetail"), secret);
	if (r->status == 413 && *message == '\0')
		s3_fail(error, 0, "%s (a proxy limits the size of requests)", error->reason);
	if (region == NULL)
		region = xml_text(document, "Region");
	if (*region != '\0' && s3_wrong_region(error))
		s3_fail(error, 0, "%s (the bucket is in the region %.40s)", error->reason,
			region);
}

bool s3_code_in(const struct bucket_error *error, const char *codes)
{
	for (size_t len; *codes != '\0'; codes += len + (codes[len] == ' ')) {
		len = strcspn(codes, " ");
		if (strncmp(codes, error->code, len) == 0 && error->code[len] == '\0')
			return true;
	}
	return false;
}

bool bucket_error_archived(const struct bucket_error *error)
{
	return s3_code_in(error, "BlobArchived BlobBeingRehydrated InvalidObjectState");
}

int s3_fail_archived(struct bucket_error *error, const char *key)
{
	return s3_fail(error, ERR_DENIED,
		       "%.200s: the object is archived (%s); move it to an online tier or "
		       "storage class",
		       key, error->code);
}

bool s3_keys_rejected(const struct bucket_error *error)
{
	/* Garage reports both an unknown key and a wrong secret as AccessDenied. Azurite
	 * reports a wrong key as AuthorizationFailure. */
	return error->status == 401 ||
	       s3_code_in(error, "InvalidAccessKeyId SignatureDoesNotMatch ExpiredToken "
				 "InvalidToken InvalidTokenId TokenRefreshRequired "
				 "InvalidSecurity AuthenticationFailed") ||
	       (error->status == 403 &&
		(strstr(error->reason, "No such key") != NULL ||
		 strstr(error->reason, "Invalid signature") != NULL ||
		 strstr(error->reason, "failed to authenticate") != NULL));
}

bool s3_wrong_region(const struct bucket_error *error)
{
	return error->status == 301 ||
	       s3_code_in(error, "AuthorizationHeaderMalformed PermanentRedirect "
				 "TemporaryRedirect IllegalLocationConstraintException "
				 "InvalidRegion InvalidRegionName");
}

bool s3_md5_missing(const struct bucket_error *error)
{
	return error->status == 400 && (s3_code_in(error, "MissingContentMD5") ||
					strcasestr(error->reason, "Content-MD5") != NULL);
}

/*
 * Only the store can report that an object is missing. A 404 without an error code may come
 * from a proxy that has lost its route to the store.
 */
static int classify_not_found(enum s3_op op, const struct bucket_error *error)
{
	if (op == S3_HEAD)
		return ERR_NOT_FOUND;
	if (*error->code == '\0')
		return ERR_PROTOCOL;
	if (op == S3_GET || op == S3_DELETE)
		return ERR_NOT_FOUND;
	return op == S3_PART || op == S3_COMPLETE || op == S3_ABORT ? ERR_CONFLICT : ERR_DENIED;
}

int s3_classify(enum s3_op op, const struct bucket_error *error)
{
	int status = error->status;

	if (s3_code_in(error, "NoSuchUpload InvalidPart InvalidPartOrder EntityTooSmall"))
		return ERR_CONFLICT;
	if (s3_code_in(error, "XAmzContentSHA256Mismatch BadDigest InvalidDigest"))
		return ERR_BAD_DIGEST;
	if (s3_code_in(error, "NoSuchBucket InvalidBucketName AccessDenied") ||
	    s3_keys_rejected(error) || s3_wrong_region(error) || status / 100 == 3 ||
	    status == 403 || (status == 400 && op == S3_HEAD))
		return ERR_DENIED;
	/* An error in the body of a 200 is a failure of the store itself. */
	if (status / 100 == 2 || (status >= 500 && status != 501) || status == 408 ||
	    status == 429 ||
	    s3_code_in(error, "RequestTimeout IncompleteBody OperationAborted SlowDown"))
		return ERR_UNAVAILABLE;
	if (status == 404)
		return classify_not_found(op, error);
	return status == 416 ? ERR_CORRUPT : ERR_PROTOCOL;
}

/* Only BlobNotFound means that a blob is missing. Azure sends the code for HEAD too. */
int azure_classify(enum s3_op op, const struct bucket_error *error)
{
	int status = error->status;

	if (op == S3_COMPLETE && s3_code_in(error, "InvalidBlockList"))
		return ERR_CONFLICT;
	if (status == 404 && s3_code_in(error, "BlobNotFound"))
		return ERR_NOT_FOUND;
	if ((status >= 500 && status != 501) || status == 408 || status == 429)
		return ERR_UNAVAILABLE;
	/* 409 and 412 report an archived, immutable or leased blob, or a disabled account. */
	if (status / 100 == 3 || status == 401 || status == 403 || status == 409 ||
	    status == 412 || (status == 404 && *error->code != '\0'))
		return ERR_DENIED;
	return status == 416 ? ERR_CORRUPT : ERR_PROTOCOL;
}
