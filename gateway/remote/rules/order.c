/*
 * Finds the time that orders a copied image: the source's push time, or else the time of the
 * build. remotes/push_order.sql stores and interprets it.
 */
#include <ctype.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "gateway/registry/labels.h"
#include "gateway/remote/rules/rule_private.h"
#include "gateway/request/time.h"
#include "gateway/transfer/config_read.h"
#include "proto/compute/compute.h"
#include "proto/json/strict_json.h"

/* 2013, before the first image. Reproducible builds use dates such as 1970, 1980 and 2000. */
constexpr int EARLIEST_S = 1356998400;
constexpr int CLOCK_SKEW_S = 60;
constexpr int READS_MAX = 16; /* manifests of one image */

/* Unix microseconds, or 0 if the text is not a plausible time. */
static int64_t plausible_time(const char *text)
{
	const char *digit;
	int64_t seconds, fraction = 0;

	if (text == NULL || rfc3339_parse(text, &seconds) < 0 || seconds < EARLIEST_S ||
	    seconds > time(NULL) + CLOCK_SKEW_S)
		return 0;
	digit = strchr(text, '.');
	for (int64_t unit = 100000;
	     digit != NULL && unit > 0 && isdigit((unsigned char)*++digit); unit /= 10)
		fraction += (*digit - '0') * unit;
	return seconds * 1000000 + fraction;
}

struct config_job {
	struct arena *arena;
	struct slice text;
	int64_t created;
};

static void parse_created(void *arg)
{
	struct config_job *job = arg;
	const char *why;
	json_t *config;

	if (loose_json_object(job->arena, job->text.data, job->text.len, LABEL_CONFIG_VALUES,
			      &config, &why) == 0)
		job->created = plausible_time(strict_json_text(config, "created"));
}

/* Raises *latest to the config's `created`, or to that of an index's images, or else to the
 * manifest's annotation. */
static int await_build_time(struct rule *r, const struct digest *d, int *reads, int64_t *latest)
{
	struct arena *a = arena_new();
	struct manifest_body body = {.digest = *d};
	const struct manifest *m = &body.parsed;
	struct config_job job = {};
	int rc = local_side.await_read(r, a, &body);

	if (rc == 0 && m->kind == MANIFEST_IMAGE &&
	    media_config_speaks(m->config.media_type, m->config.size))
		rc = await_config_read(r->run->worker, a, r->package_id, false,
				       &m->config.digest, LABEL_CONFIG_MAX, &job.text);
	if (rc == 0 && job.text.len > 0) {
		job.arena = compute_arena(a, job.text.len);
		rc = await_compute(job.text.len, parse_created, &job);
	}
	for (size_t i = 0; rc == 0 && m->kind == MANIFEST_INDEX && i < m->ref_count; i++)
		if (!m->refs[i].aside && ++*reads < READS_MAX)
			rc = await_build_time(r, &m->refs[i].digest, reads, &job.created);
	if (rc == 0 && job.created == 0)
		job.created = plausible_time(strict_json_text(
			m->annotation_map, "org.opencontainers.image.created"));
	*latest = MAX(*latest, job.created);
	arena_free(a);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

int await_copy_order(struct rule *r, const struct digest *d, const json_t *image, bool new_tag)
{
	struct copy_times times = {
		.pushed_us = plausible_time(strict_json_text(image, "pushed_at")),
		.updated_us = plausible_time(strict_json_text(image, "updated_at")),
		.new_tag = new_tag};
	int reads = 0,
	    rc = times.pushed_us != 0 ? 0 : await_copy_unordered(r->db, r->package_id, d);

	/* An unchanged tag of a pull rule causes no write. */
	if (rc < 0 || (rc == 0 && r->run->job.request == NULL && !new_tag))
		return rc;
	/* An unreadable config does not fail the copy. The order stays unknown until the next
	 * run. */
	if (rc > 0 && (rc = await_build_time(r, d, &reads, &times.built_us)) < 0)
		return rc == -ECANCELED ? rc : 0;
	return await_copy_times_record(r->db, &r->run->job, r->package_id, d, &times);
}
