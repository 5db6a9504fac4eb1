/* `packhouse hold`: reports a cluster's running images, and manages the reporting clusters. */
#include <string.h>

#include "deploy/client/commands/pods.h"
#include "deploy/client/credentials.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "deploy/client/url.h"

constexpr int BATCH_SIZE = 100;
/* No image has this digest. The registry still reports whether the name is one of its own. */
#define NO_DIGEST "sha256:0000000000000000000000000000000000000000000000000000000000000000"

/* The members of a pod's spec and status that list containers. */
static const char *const container_lists[][2] = {
	{"spec.containers", "status.containerStatuses"},
	{"spec.initContainers", "status.initContainerStatuses"},
	{"spec.ephemeralContainers", "status.ephemeralContainerStatuses"},
};

/* The registry would reject the whole batch because of one invalid digest. */
static bool is_digest(const char *text)
{
	size_t digits = strncmp(text, "sha256:", 7) == 0   ? 64
			: strncmp(text, "sha512:", 7) == 0 ? 128
							   : 0;

	return digits > 0 && strlen(text) == 7 + digits &&
	       strspn(text + 7, "0123456789abcdef") == digits;
}

/* Replaces the host that --alias names with one that the registry recognizes as its own. */
static const char *resolve_alias(struct arena *a, const char *name)
{
	const char *alias = option("--alias");
	size_t len = strcspn(name, "/");

	if (alias == NULL || strlen(alias) != len || strncasecmp(name, alias, len) != 0)
		return name;
	return arena_printf(a, "%s%s", strstr(credentials()->origin, "://") + 3, name + len);
}

/* `images` has one entry for each name and digest. It has started if any container has. */
static void add_image(struct arena *a, json_t *images, const char *name, const char *digest,
		      bool started)
{
	const char *key;

	name = resolve_alias(a, name);
	if (digest == NULL || !is_digest(digest) || !is_visible_ascii(name) ||
	    strlen(name) > 1000)
		return;
	key = arena_printf(a, "%s@%s", name, digest);
	if (started || json_object_get(images, key) == NULL)
		json_object_set_new(images, key,
				    json_pack("{ss ss sb}", "name", name, "digest", digest,
					      "started", started));
}

/*
 * `image_id` is empty until the container has started. A node reports only one of an image's
 * names there, so its digest also applies to the name in the pod's spec. An image that runs
 * without a digest, as after an import on the node, is reported with NO_DIGEST.
 */
static void add_container(json_t *images, const char *image, const char *image_id)
{
	struct arena *a = arena_new();
	const char *pinned, *resolved;
	const char *name = url_image_name(a, image, &pinned);
	const char *resolved_name = url_image_name(a, image_id, &resolved);
	const char *digest = or_else(pinned, resolved);
	bool started = *image_id != '\0';

	if (started && (digest == NULL || !is_digest(digest)))
		digest = NO_DIGEST;
	add_image(a, images, name, digest, started);
	add_image(a, images, resolved_name, resolved, true);
	arena_free(a);
}

static const char *text_of(const json_t *object, const char *key)
{
	return or_else(string_at(object, key), "");
}

static void add_pod(const json_t *pod, json_t *images)
{
	for (size_t k = 0; k < countof(container_lists); k++) {
		const json_t *containers = member(pod, container_lists[k][0]);
		const json_t *statuses = member(pod, container_lists[k][1]);
		json_t *container, *status;
		size_t i, j;

		json_array_foreach(containers, i, container) {
			const char *image_id = "";

			json_array_foreach(statuses, j, status)
				if (equal(text_of(status, "name"), text_of(container, "name")))
					image_id = text_of(status, "imageID");
			add_container(images, text_of(container, "image"), image_id);
		}
	}
}

static const char *cluster_path(void)
{
	return format("holds/%s", encoded(operand(0)));
}

/* Returns the state of each image. `summary` may be NULL. */
static json_t *report(json_t *images, json_t *summary)
{
	const json_t *body = pack("{sO ss* sO*}", "images", images, "days", option("--days"),
				  "summary", summary);

	return member(request("PUT", cluster_path(), body), "images");
}

static void flush(json_t *batch, json_t *results)
{
	json_array_extend(results, report(batch, NULL));
	json_array_clear(batch);
}

/* Shows whether pods use a host name that the registry does not know as its own. */
static void name_other_registries(const json_t *results)
{
	json_t *seen = pack("{}"), *hosts = pack("[]"), *image;
	size_t i;

	json_array_foreach(results, i, image) {
		const char *name = text_at(image, "name");
		const char *host = format("%.*s", (int)strcspn(name, "/"), name);

		if (!equal(string_at(image, "state"), "foreign") ||
		    json_object_get(seen, host) != NULL)
			continue;
		json_object_set_new(seen, host, json_true());
		json_array_append_new(hosts, json_string(host));
	}
	if (json_array_size(hosts) > 0)
		notice("other registries, whose images are not held: %s",
		       as_enumeration(hosts));
}

void hold_renew(void)
{
	json_t *images = pack("{}"), *batch = pack("[]"), *results = pack("[]"), *image;
	int held = 0, unprotected = 0;
	const char *key;
	size_t i;

	if (strchr(or_else(option("--alias"), ""), '/') != NULL)
		fail("--alias must be a host without a scheme or path, such as eu.example.org");
	pods_read(option("--pods"), add_pod, images);
	json_object_foreach(images, key, image) {
		if (json_array_size(batch) == BATCH_SIZE)
			flush(batch, results);
		json_array_append(batch, image);
	}
	if (json_array_size(batch) > 0)
		flush(batch, results);
	name_other_registries(results);
	json_array_foreach(results, i, image) {
		bool has_digest = !equal(string_at(image, "digest"), NO_DIGEST);

		if (!has_digest)
			json_object_set(image, "digest", json_null());
		held += equal(string_at(image, "state"), "held");
		if (!equal(string_at(image, "state"), "unprotected"))
			continue;
		unprotected++;
		if (!has_digest)
			json_object_set(image, "reason",
					pack("s", "its node reports no digest"));
		notice("%s%s%s is not protected: %s", text_at(image, "name"),
		       has_digest ? "@" : "", text_at(image, "digest"),
		       text_at(image, "reason"));
	}
	report(batch, pack("{si si}", "held", held, "unprotected", unprotected));
	show_result(results, "images held: %d, unprotected: %d, from other registries: %d",
		    held, unprotected, (int)json_array_size(results) - held - unprotected);
	if (held == 0 && unprotected > 0)
		fail("no image could be held");
}

static const char *as_state(const json_t *overdue)
{
	return json_is_true(overdue) ? "overdue" : "ok";
}

void hold_clusters(void)
{
	show_list(get_all("holds"),
		  COLUMNS(COLUMN("CLUSTER", "name"), COLUMN("ACCOUNT", "account"),
			  {"STATE", "overdue", as_state}, COLUMN("RENEWED", "renewed_at"),
			  COLUMN("HELD", "held"), COLUMN("UNPROTECTED", "unprotected")));
}

void hold_retire(void)
{
	struct response r = http_send("DELETE", cluster_path(), NULL, NULL);

	if (r.status == 404)
		fail("there is no cluster %s; `packhouse hold clusters` shows the names",
		     operand(0));
	show_result(http_result(&r),
		    "retired the cluster %s; its holds remain until they expire", operand(0));
}
