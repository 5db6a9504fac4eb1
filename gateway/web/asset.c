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
#include <unistd.h>

#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/etag.h"
#include "gateway/text/gzip.h"
#include "gateway/web/message.h"

constexpr int FILE_MAX = 1048576;
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789_."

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

static int reply_no_asset(struct request *rq)
{
	return reply_error_by_kind(rq, NOT_FOUND, "no such web asset");
}

/* Blocking I/O is fine in development. */
static int reply_file(struct request *rq, const char *type, const char *path)
{
	/* The scripts import JSON as if it were a module. */
	const char *prefix = strcmp(strrchr(path, '.'), ".json") == 0 ? "export default " : "";
	char *text = arena_alloc(rq->arena, strlen(prefix) + FILE_MAX);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n;

	if (fd < 0 && errno == ENOENT)
		return reply_no_asset(rq);
	if (fd < 0)
		return reply_failure(rq, -errno, "opening a file of gateway.web_folder");
	n = read(fd, stpcpy(text, prefix), FILE_MAX);
	close(fd);
	if (n < 0 || n == FILE_MAX)
		return reply_failure(rq, -EIO, "reading a file of gateway.web_folder");
	return reply_bytes(rq, 200, type, text, strlen(prefix) + (size_t)n);
}

/*
 * Serves a source file of gateway.web_folder, and resolves imports as esbuild does. Scripts
 * reach text/ and style/ by relative URLs, in which that directory replaces the language.
 */
static int reply_from_directory(struct request *rq, const char *type, const char *directory,
				const char *file)
{
	struct arena *a = rq->arena;
	bool texts = strcmp(directory, "text") == 0;
	const char *path, *text;

	if (web_language_known(directory, strlen(directory)))
		directory = "site";
	else if (!texts && strcmp(directory, "style") != 0)
		return reply_no_asset(rq);
	if (*file == '.' || file[strspn(file, NAME_CHARACTERS)] != '\0')
		return reply_no_asset(rq);
	if (strchr(file, '.') == NULL) {
		text = arena_printf(a, "export * from \"./%s%s%s.js\";\n", file,
				    texts ? "." : "", texts ? web_language(rq) : "");
		return reply_bytes(rq, 200, type, text, strlen(text));
	}
	path = arena_printf(a, "%s/%s/%s", rq->worker->set->gateway_web_folder, directory,
			    file);
	return reply_file(rq, type, path);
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

	if (*rq->worker->set->gateway_web_folder != '\0')
		return reply_from_directory(rq, type, language, file);
	if (found == NULL)
		return reply_no_asset(rq);
	if (strcmp(request_param(rq, "hash"), web_assets_hash) == 0)
		reply_allow_caching(rq, CACHING_IMMUTABLE);
	reply_header(rq, "Vary", "Accept-Encoding");
	return reply_embedded(rq, type, found);
}
