/*
 * Serves GET /assets/HASH/LANGUAGE/FILE.
 *
 * All files share one hash. During an upgrade, a page from another version may request a
 * different hash. It receives the files of this version, marked as not cacheable.
 */
#include "gateway/web/asset.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"
#include "gateway/text/gzip.h"

#define FILE_MAX 1048576

const struct web_asset *web_asset_find(const struct web_asset *table, const char *name)
{
	for (; table->name != NULL; table++)
		if (strcmp(table->name, name) == 0)
			return table;
	return NULL;
}

bool web_language_known(const char *text, size_t len)
{
	for (size_t i = 0; web_assets[i].name != NULL; i++)
		if (strncmp(web_assets[i].name, text, len) == 0 &&
		    strcmp(web_assets[i].name + len, "/core.js") == 0)
			return true;
	return false;
}

const char *web_assets_path(struct request *rq, const char *language)
{
	const char *folder = rq->worker->set->gateway_web_folder;

	return arena_printf(rq->arena, "/assets/%s/%s",
			    *folder != '\0' ? "folder" : web_assets_hash, language);
}

/* Appends a file of gateway.web_folder to `out`. Blocking I/O is fine in development. */
static int add_file(struct request *rq, const char *name, struct slice *out)
{
	const char *path =
		arena_printf(rq->arena, "%s/%s", rq->worker->set->gateway_web_folder, name);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	ssize_t n = -1;
	char *text;

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) == 0 && st.st_size <= FILE_MAX) {
		text = arena_alloc(rq->arena, out->len + (size_t)st.st_size + 1);
		if (out->len > 0)
			memcpy(text, out->data, out->len);
		n = read(fd, text + out->len, (size_t)st.st_size);
		*out = (struct slice){text, out->len + (n > 0 ? (size_t)n : 0)};
	}
	close(fd);
	return n < 0 ? -EIO : 0;
}

/* Serves the current contents of the asset's source files. */
static int reply_from_directory(struct request *rq, const char *type,
				const struct web_asset *asset)
{
	struct slice text = {0};
	int rc = 0;

	if (strstr(asset->name, ".json") != NULL) /* the scripts import it as a module */
		text = (struct slice){"export default ", strlen("export default ")};
	for (const char *at = asset->sources; *at != '\0' && rc == 0; at += strspn(at, " ")) {
		size_t len = strcspn(at, " ");

		rc = add_file(rq, arena_memdup(rq->arena, at, len), &text);
		at += len;
	}
	if (rc < 0)
		return reply_failure(rq, rc, "reading a file of gateway.web_folder");
	return reply_bytes(rq, 200, type, text.data, text.len);
}

static int reply_embedded(struct request *rq, const char *type, const struct web_asset *asset)
{
	if (!gzip_accepted(request_header(rq, "Accept-Encoding")))
		return reply_bytes(rq, 200, type, asset->plain, asset->plain_len);
	reply_header(rq, "Content-Encoding", "gzip");
	return reply_bytes(rq, 200, type, asset->packed, asset->packed_len);
}

int web_reply_manual_asset(struct request *rq, const struct web_asset *asset)
{
	bool image = strstr(asset->name, ".png") != NULL;

	reply_allow_caching(rq, CACHING_PRIVATE);
	reply_header(rq, "ETag", "W/\"%s\"", manual_assets_hash);
	reply_header(rq, "Vary", "Accept-Encoding");
	if (etag_listed(request_header(rq, "If-None-Match"), manual_assets_hash))
		return reply(rq, 304);
	return reply_embedded(rq, image ? "image/png" : "application/json", asset);
}

int web_asset_get(struct request *rq)
{
	const char *language = request_param(rq, "language"), *file = request_param(rq, "file");
	const struct web_asset *found =
		web_asset_find(web_assets, arena_printf(rq->arena, "%s/%s", language, file));
	const char *ending = strrchr(file, '.');
	const char *type = ending != NULL && strcmp(ending, ".css") == 0
				   ? "text/css; charset=utf-8"
				   : "text/javascript; charset=utf-8";

	if (found == NULL && strchr(file, '/') == NULL)
		found = web_asset_find(web_assets, file);
	if (found == NULL || !web_language_known(language, strlen(language)))
		return reply_error_by_kind(rq, NOT_FOUND, "no such web asset");
	if (*rq->worker->set->gateway_web_folder != '\0')
		return reply_from_directory(rq, type, found);
	if (strcmp(request_param(rq, "hash"), web_assets_hash) == 0)
		reply_allow_caching(rq, CACHING_IMMUTABLE);
	reply_header(rq, "Vary", "Accept-Encoding");
	return reply_embedded(rq, type, found);
}
