/*
 * The registry's error codes: ERROR_CODE(code, default status, default message).
 */
/* clang-format off */
ERROR_CODE(BLOB_UNKNOWN,          404, "blob unknown to registry")
ERROR_CODE(BLOB_UPLOAD_INVALID,   400, "blob upload invalid")
ERROR_CODE(BLOB_UPLOAD_UNKNOWN,   404, "blob upload unknown to registry")
ERROR_CODE(DIGEST_INVALID,        400, "provided digest did not match uploaded content")
ERROR_CODE(MANIFEST_BLOB_UNKNOWN, 404, "manifest references a manifest or blob unknown to registry")
ERROR_CODE(MANIFEST_INVALID,      400, "manifest invalid")
ERROR_CODE(MANIFEST_UNKNOWN,      404, "manifest unknown")
ERROR_CODE(NAME_INVALID,          400, "invalid repository name")
ERROR_CODE(NAME_UNKNOWN,          404, "repository name not known to registry")
ERROR_CODE(TAG_INVALID,           400, "invalid tag")
ERROR_CODE(SIZE_INVALID,          413, "provided length did not match content length")
ERROR_CODE(RANGE_INVALID,         416, "invalid content range")
ERROR_CODE(PRECONDITION_FAILED,   412, "precondition failed")
ERROR_CODE(PAGINATION_INVALID,    400, "invalid number of results requested")
ERROR_CODE(REQUEST_INVALID,       400, "invalid request")
ERROR_CODE(UNAUTHORIZED,          401, "authentication required")
ERROR_CODE(DENIED,                403, "requested access to the resource is denied")
ERROR_CODE(UNSUPPORTED,           405, "the operation is unsupported")
ERROR_CODE(NOT_FOUND,             404, "no such path")
ERROR_CODE(TOOMANYREQUESTS,       429, "too many requests")
ERROR_CODE(TIMEOUT,               408, "timed out waiting for the request")
ERROR_CODE(UNAVAILABLE,           503, "the registry is temporarily unavailable; try again")
ERROR_CODE(UNKNOWN,               500, "unknown error")
/* clang-format on */
