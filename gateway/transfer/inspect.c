/* In doubt, a blob counts as unpackable, which subjects its manifest to all rules of a policy.
 */
#include "gateway/transfer/inspect.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "gateway/text/archive_head.h"
#include "gateway/text/strict_json.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/config_read.h"
#include "proto/base/log.h"
#include "proto/compute/compute.h"
#include "proto/json/image_keys.h"

/* The configuration of a large BuildKit cache has about 1 MiB. */
#define CONFIG_BYTES  ((size_t)4 * 1024 * 1024)
#define CONFIG_VALUES 262144

struct config_job {
	struct arena *arena;
	struct slice text;
	bool has_rootfs;
};

static void find_rootfs(void *arg)
{
	struct config_job *job = arg;
	const char *why;
	json_t *json;

	if (loose_json_object(job->arena, job->text.data, job->text.len, CONFIG_VALUES, &json,
			      &why) == 0) {
		job->has_rootfs = has_folded_key(json, "rootfs");
		return;
	}
	/* Go accepts some objects that jansson rejects, such as those with huge numbers. */
	for (size_t i = 0; i < job->text.len; i++) {
		if (strchr(" \t\r\n", job->text.data[i]) == NULL) {
			job->has_rootfs = job->text.data[i] == '{';
			return;
		}
	}
}

/* This function and the next return 1 if the blob is unpackable, 0 if not, or an error. */
static int await_inspect_config(struct worker *w, struct arena *a, const struct inspection *job,
				uint64_t size)
{
	struct config_job config = {0};
	int rc;

	if (size > CONFIG_BYTES)
		return 1;
	rc = await_config_read(w, a, job->package_id, false, &job->blob, CONFIG_BYTES,
			       &config.text);
	if (rc < 0 || config.text.len != size)
		return rc < 0 ? rc : ERR_UNAVAILABLE;
	config.arena = compute_arena(a, config.text.len);
	rc = await_compute(config.text.len, find_rootfs, &config);
	return rc < 0 ? rc : config.has_rootfs;
}

static int await_inspect_layer(struct worker *w, struct arena *a, const struct blob_info *blob)
{
	char head[ARCHIVE_HEAD_BYTES];
	size_t len = MIN(blob->size, sizeof(head));
	int rc = len == 0 ? 0 : await_blob_head(w, a, blob, head, len);

	return rc < 0 ? rc : may_be_archive((const unsigned char *)head, len);
}

int await_inspect(struct worker *w, struct arena *a, const struct inspection *job)
{
	struct blob_info blob;
	int rc = await_blob_find(w->metadb, a, job->package_id, &job->blob, true, &blob);

	if (rc == 0)
		rc = job->is_config ? await_inspect_config(w, a, job, blob.size)
				    : await_inspect_layer(w, a, &blob);
	return rc < 0 ? rc : await_inspection_finish(w->metadb, job->manifest_id, rc > 0);
}

bool await_inspect_next(struct worker *w)
{
	struct arena *a = arena_new();
	struct inspection job;
	bool claimed = await_inspection_claim(w->metadb, a, &job) == 0;
	int rc = claimed ? await_inspect(w, a, &job) : 0;

	if (rc < 0)
		log_warn("cannot inspect a blob, retrying in a minute", "digest=%s why=\"%s\"",
			 digest_str(a, &job.blob), err_text(rc));
	arena_free(a);
	return claimed;
}
