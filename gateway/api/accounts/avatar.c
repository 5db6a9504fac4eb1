/*
 * GET /assets/avatars/{id}: a picture for an account, drawn from its id.
 *
 * Every number has a picture, so nothing is looked up, and nobody learns from it which
 * accounts exist. It contains nothing that users wrote. A picture never changes: if the
 * drawing does, AVATAR_VERSION changes, and with it the URL (`v`) in the account's JSON.
 */
#include <stdio.h>
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/request/handlers.h"
#include "gateway/request/reply.h"
#include "gateway/text/etag.h"
#include "proto/model/digest.h"

constexpr int ID_DIGITS = 18;
constexpr int SIDE = 5;	       /* squares; the right half mirrors the left */
constexpr int SQUARE_MAX = 16; /* bytes that draw one */

static const char *const colours[] = {"#b42318", "#c4320a", "#93690b", "#4e7a1b",
				      "#087443", "#0e7a7a", "#1570a6", "#3657c9",
				      "#5b43c9", "#8a3ab9", "#b02a7a", "#475467"};

static const char *draw(struct arena *a, const char *id)
{
	char *squares = arena_alloc(a, (size_t)SIDE * SIDE * SQUARE_MAX), *to = squares;
	struct digest digest;
	struct hasher h;

	hasher_init(&h, DIGEST_SHA256);
	hasher_add(&h, id, strlen(id));
	hasher_digest(&h, &digest);
	for (int y = 0; y < SIDE; y++)
		for (int x = 0; x < SIDE; x++) {
			int column = x < SIDE / 2 ? x : SIDE - 1 - x;

			if ((digest.bytes[1 + y * SIDE + column] & 1) != 0)
				to += snprintf(to, SQUARE_MAX, "M%d %dh1v1h-1z", x + 1, y + 1);
		}
	return arena_printf(
		a,
		"<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 7 7\" width=\"420\" "
		"height=\"420\" shape-rendering=\"crispEdges\"><path fill=\"#f2f4f7\" "
		"d=\"M0 0h7v7h-7z\"/><path fill=\"%s\" d=\"%s\"/></svg>\n",
		colours[digest.bytes[0] % countof(colours)], squares);
}

int avatar_get(struct request *rq)
{
	const char *id = request_param(rq, "id"), *svg;
	size_t digits = strspn(id, "0123456789");

	if (digits == 0 || digits > ID_DIGITS || id[digits] != '\0' || id[0] == '0')
		return reply_error_by_kind(
			rq, NOT_FOUND,
			"avatar not found: the path must end with a numeric account ID");
	reply_allow_caching(rq, CACHING_IMMUTABLE);
	reply_header(rq, "Content-Security-Policy", "default-src 'none'");
	reply_header(rq, "ETag", "\"" AVATAR_VERSION "\"");
	if (etag_listed(request_header(rq, "If-None-Match"), AVATAR_VERSION))
		return reply(rq, 304);
	svg = draw(rq->arena, id);
	return reply_bytes(rq, 200, "image/svg+xml", svg, strlen(svg));
}
