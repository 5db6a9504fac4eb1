/* Reads, creates and validates the marker. */
#include "metadb/transfer/marker.h"

#include <stdio.h>
#include <string.h>

#include "proto/settings/settings.h"
#include "storage/bucket/probe.h"

constexpr int MARKER_MAX = 4096;
constexpr int MARKER_TRUST_MS = 70000; /* keepers read it each minute */
constexpr int MARKER_ASK_MS = 1000;

int await_marker_write(struct transfer *t, const char *key, const struct marker *m,
		       struct bucket_error *error)
{
	char text[MARKER_TEXT_MAX];
	struct bucket_body body = {.bytes = marker_format(m, text)};

	return await_bucket_put(t->bucket, key, &body, NULL, error);
}

static int await_marker_missing(struct transfer *t, struct arena *a, bool create,
				struct marker *out, struct bucket_error *error)
{
	const char *url = settings()->bucket_url;
	struct bucket_identity ours;
	char text[MARKER_TEXT_MAX];
	int rc = await_bucket_identity(t->db, a, url, NULL, NULL, create, &ours);

	if (rc < 0)
		return transfer_error(error, rc, "cannot create the marker in %s: %s", url,
				      err_text(rc));
	*out = (struct marker){};
	snprintf(out->cluster, sizeof(out->cluster), "%s", ours.cluster);
	snprintf(out->id, sizeof(out->id), "%s", ours.marker_id);
	if (ours.has_objects)
		return transfer_error(
			error, ERR_NOT_FOUND,
			"the registry already has objects, but the configured bucket %s "
			"has no marker file. Check bucket.url and bucket.endpoint. If only "
			"the marker was deleted, upload a file named %s containing %s",
			url, BUCKET_MARKER_KEY, marker_format(out, text).data);
	if (!create)
		return transfer_error(error, ERR_NOT_FOUND,
				      "%s has no marker yet; the registry creates it unless "
				      "bucket.read_only is set",
				      url);
	return await_marker_write(t, BUCKET_MARKER_KEY, out, error);
}

static int compare_identity(const struct marker *m, const struct bucket_identity *ours,
			    struct bucket_error *error)
{
	const char *url = settings()->bucket_url;

	if (strcmp(m->cluster, ours->cluster) != 0)
		return transfer_error(
			error, ERR_CONFLICT,
			"the marker in %s belongs to another registry (cluster %s); "
			"set bucket.url to this registry's own bucket or prefix",
			url, m->cluster);
	if (ours->has_objects && strcmp(m->id, ours->marker_id) != 0)
		return transfer_error(
			error, ERR_CONFLICT,
			"%s has an outdated marker from an earlier use of that bucket. This "
			"registry's current objects were written to %s. Check bucket.url and "
			"bucket.endpoint",
			url, ours->url);
	return 0;
}

static int await_marker_validate(struct transfer *t, struct arena *a, const struct marker *m,
				 struct bucket_error *error)
{
	const char *url = settings()->bucket_url;
	struct bucket_identity ours;
	int rc = await_bucket_identity(t->db, a, url, m->cluster, m->id, false, &ours);

	if (rc < 0)
		return transfer_error(error, rc, "cannot check the marker in %s: %s", url,
				      err_text(rc));
	return compare_identity(m, &ours, error);
}

static int await_marker_get(struct transfer *t, struct arena *a, struct marker *out,
			    struct bucket_error *error)
{
	struct slice text;
	int rc = await_bucket_get(t->bucket, a, BUCKET_MARKER_KEY, MARKER_MAX, &text, error);

	if (rc == ERR_LIMIT || (rc == 0 && marker_parse(text, out) < 0))
		return transfer_error(error, ERR_CONFLICT,
				      BUCKET_MARKER_KEY
				      " in %s is not a valid marker of format %d; "
				      "check bucket.url",
				      settings()->bucket_url, MARKER_FORMAT);
	return rc;
}

int await_claim_read(struct transfer *t, struct marker *out, struct bucket_error *error)
{
	struct arena *a = arena_new();
	struct slice text;
	int rc = await_bucket_get(t->bucket, a, BUCKET_CLAIM_KEY, MARKER_MAX, &text, error);

	if (rc < 0 || marker_parse(text, out) < 0)
		*out = (struct marker){};
	arena_free(a);
	return rc == ERR_NOT_FOUND || rc == ERR_LIMIT ? 0 : rc;
}

int await_marker_inspect(struct transfer *t, struct arena *a,
			 const struct bucket_identity *ours, struct marker *out,
			 struct bucket_error *error)
{
	int rc = await_marker_get(t, a, out, error);

	if (rc == ERR_NOT_FOUND)
		return ours->has_objects ? await_marker_missing(t, a, false, out, error) : 0;
	return rc < 0 ? rc : compare_identity(out, ours, error);
}

int await_marker_read(struct transfer *t, bool create, struct marker *out,
		      struct bucket_error *error)
{
	struct arena *a = arena_new();
	int rc = await_marker_get(t, a, out, error);

	if (rc == ERR_NOT_FOUND)
		rc = await_marker_missing(t, a, create && bucket_writable(), out, error);
	else if (rc == 0)
		rc = await_marker_validate(t, a, out, error);
	arena_free(a);
	if (rc != -ECANCELED)
		t->marker_expires_ms = rc == 0 ? clock_now_ms() + MARKER_TRUST_MS : 0;
	return rc;
}

int await_marker_check(struct transfer *t, struct bucket_error *error)
{
	struct marker m;
	int rc;

	if (clock_now_ms() < t->marker_expires_ms && clock_now_ms() >= t->marker_asks_ms) {
		t->marker_asks_ms = clock_now_ms() + MARKER_ASK_MS;
		rc = await_bucket_marker_unreadable(t->db);
		if (rc == -ECANCELED)
			return rc;
		if (rc == 1)
			t->marker_expires_ms = 0;
	}
	/* While one task reads it again, the others rely on the previous result. */
	if (clock_now_ms() < t->marker_expires_ms ||
	    (t->marker_renewing && t->marker_expires_ms))
		return 0;
	t->marker_renewing = true;
	rc = await_marker_read(t, true, &m, error);
	t->marker_renewing = false;
	return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? ERR_DENIED : rc;
}
