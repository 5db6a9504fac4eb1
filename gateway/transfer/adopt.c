/* Maps a blob to its key in the storage layout of distribution, and adopts that object. */
#include "gateway/transfer/adopt.h"

#include <string.h>

#include "gateway/request/worker.h"
#include "metadb/transfer/marker.h"
#include "proto/settings/settings.h"
#include "storage/bucket/bucket.h"

constexpr int MANIFEST_PAGES_MAX = 100;
/* The Azure driver of distribution 2 starts the name of each blob with a slash. */
#define SLASH_ROOT "//"
constexpr int ROOT_MAX = 512;
#define ROOT_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* Drops the slashes around a path. */
static struct slice trim_slashes(const char *path)
{
	size_t len;

	path += strspn(path, "/");
	for (len = strlen(path); len > 0 && path[len - 1] == '/';)
		len--;
	return (struct slice){.data = (const void *)path, .len = len};
}

/* Returns the directory as an absolute key without a final slash, so "" for the bucket's root.
 */
static const char *absolute_directory(struct arena *a, const char *path)
{
	struct slice s = trim_slashes(path);

	if (strcmp(path, SLASH_ROOT) == 0)
		return "/";
	return s.len == 0 ? "" : arena_printf(a, "/%.*s", (int)s.len, (const char *)s.data);
}

static bool root_is_valid(const char *root)
{
	const char *segment = root + (*root == '/');

	if (strcmp(root, SLASH_ROOT) == 0)
		return true;
	if (*root == '\0' || strlen(root) > ROOT_MAX)
		return false;
	while (*segment != '\0') {
		size_t len = strspn(segment, ROOT_CHARACTERS);

		if (len <= 2 && strspn(segment, ".") == len)
			return false;
		segment += len;
		segment += *segment == '/';
	}
	return true;
}

/* `bucket sweep` would delete the objects there. */
static bool is_below_own_blobs(const char *root)
{
	struct arena *a = arena_new();
	const char *own = arena_printf(a, "%s/blobs/", bucket_url_prefix());
	bool below = strncmp(arena_printf(a, "%s/", absolute_directory(a, root)), own,
			     strlen(own)) == 0;

	arena_free(a);
	return below;
}

const char *adopt_check_root(const char *root)
{
	if (bucket_mode() == BUCKET_NONE || !bucket_writable())
		return "requires bucket.url, and cannot be used with bucket.read_only";
	if (!root_is_valid(root))
		return "must be the other registry's rootdirectory, such as '/harbor' or '/'. "
		       "Use up to 512 letters, digits, dots, underscores, hyphens and "
		       "slashes. A path segment must not be empty, '.' or '..'";
	return is_below_own_blobs(root) ? "must be outside this registry's blobs/ directory"
					: NULL;
}

static const char *blobs_directory(struct arena *a, const char *root)
{
	return arena_printf(a, "%s/docker/registry/v2/blobs/", absolute_directory(a, root));
}

int await_adopt_find_root(struct worker *w, struct arena *a, const char *root,
			  const char **reason)
{
	const char *directory = blobs_directory(a, root);
	struct bucket_error error;
	struct bucket_page page;
	int rc = await_bucket_list(w->bucket, a, directory, NULL, &page, &error);

	if (rc < 0) {
		*reason = arena_printf(a, "cannot be listed: %s", error.reason);
	} else if (page.count == 0 && page.next == NULL) {
		*reason = arena_printf(
			a,
			"must be the source's rootdirectory in this registry's "
			"bucket; the bucket has no objects below %s (for Harbor or "
			"distribution 2 on Azure, use '" SLASH_ROOT "')",
			directory + 1);
		rc = ERR_NOT_FOUND;
	}
	return rc;
}

/* A manifest of the repository has the key REVISIONS/sha256/HEX/link. */
int await_adopt_list_manifests(struct worker *w, struct arena *a, const char *root,
			       const char *repository,
			       void (*found)(const struct digest *d, void *arg), void *arg,
			       const char **reason)
{
	const char *directory = arena_printf(
		a, "%s/docker/registry/v2/repositories/%s/_manifests/revisions/sha256/",
		absolute_directory(a, root), repository);
	const char *token = NULL;

	for (int pages = 0; pages < MANIFEST_PAGES_MAX; pages++) {
		struct arena *scratch = arena_new();
		struct bucket_error error;
		struct bucket_page page;
		int rc = await_bucket_list(w->bucket, scratch, directory, token, &page, &error);

		for (size_t i = 0; rc == 0 && i < page.count; i++) {
			const char *hex = page.objects[i].key + strlen(directory);
			const char *text = arena_printf(scratch, "sha256:%.64s", hex);
			struct digest d;

			if (digest_parse(text, strlen(text), &d) == 0 &&
			    strcmp(hex + 64, "/link") == 0)
				found(&d, arg);
		}
		if (rc < 0)
			*reason = arena_strdup(a, error.reason);
		token = rc == 0 && page.next != NULL ? arena_strdup(a, page.next) : NULL;
		arena_free(scratch);
		if (token == NULL)
			return rc;
	}
	*reason = "the repository has more than 100,000 manifests";
	return ERR_LIMIT;
}

static const char *distribution_key(struct arena *a, const char *root, const struct digest *d)
{
	const char *hex = strchr(digest_str(a, d), ':') + 1;

	return arena_printf(a, "%ssha256/%.2s/%s/data", blobs_directory(a, root), hex, hex);
}

int await_adopt_check(struct worker *w, struct arena *a, const char *root,
		      const struct adopted_blob *blob, const char **reason)
{
	const char *key = distribution_key(a, root, &blob->digest);
	struct bucket_object object;
	struct bucket_error error;
	int rc;

	if (blob->digest.algorithm != DIGEST_SHA256 || blob->size <= 0 ||
	    (uint64_t)blob->size > (uint64_t)w->set->gateway_blob_max) {
		*reason = "a blob must have a sha256 digest and a size from 1 byte to "
			  "gateway.blob_max";
		return ERR_CONFLICT;
	}
	rc = await_bucket_head(w->bucket, key, &object, &error);
	if (rc == ERR_NOT_FOUND) {
		*reason = arena_printf(a, "the bucket has no object %s", key + 1);
	} else if (rc < 0) {
		*reason = arena_strdup(a, error.reason);
	} else if (object.size != (uint64_t)blob->size) {
		*reason = arena_printf(a, "the object has %llu bytes, not %lld",
				       (unsigned long long)object.size, (long long)blob->size);
		rc = ERR_CONFLICT;
	}
	return rc;
}

int await_adopt(struct worker *w, struct arena *a, const char *root,
		const struct adopted_blob *blob, const char **reason)
{
	struct bucket_error error;
	int rc = await_marker_check(w->transfer, &error);

	if (rc < 0) {
		*reason = arena_strdup(a, error.reason);
		return rc;
	}
	rc = await_adopt_check(w, a, root, blob, reason);
	if (rc < 0)
		return rc;
	*reason = NULL;
	return await_object_adopt(w->metadb, blob, distribution_key(a, root, &blob->digest),
				  bucket_mode() == BUCKET_PRIMARY);
}
