/* Registry URLs, paging links and image names. Pure functions. */
#pragma once

#include "proto/base/arena.h"

#define API_PREFIX "/api/v3/"

/*
 * Returns SCHEME://HOST[:PORT] in a normal form, so that two origins can be compared as text.
 * The default scheme is https. Returns NULL unless `text` is an HTTP or HTTPS URL without
 * credentials, whose path is empty or that of the API.
 */
const char *url_origin(struct arena *a, const char *text);

bool url_is_loopback(struct arena *a, const char *origin);

/*
 * Returns the path below API_PREFIX of the next page in a Link header, or NULL. The link's host
 * is discarded, so a response cannot direct the token to another server.
 */
const char *url_next_page(struct arena *a, const char *link);

/*
 * Returns HOST/NAME of a container's image reference, without the tag or digest, and with the
 * defaults of Docker Hub. Sets *digest, to NULL if the reference has none.
 */
const char *url_image_name(struct arena *a, const char *reference, const char **digest);

/* Is the text free of white space, control characters and non-ASCII characters? */
bool is_visible_ascii(const char *text);
