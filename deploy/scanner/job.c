/* The operations of a job: leases, limits, downloads, files and tools. */
#include "deploy/scanner/job.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "deploy/scanner/database.h"
#include "deploy/scanner/registry.h"
#include "deploy/scanner/system.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/file.h"
#include "proto/json/json_arena.h"
#include "proto/model/digest.h"
#include "proto/settings/settings.h"

constexpr size_t MANIFEST_MAX = 16 << 20;
constexpr int TRIES = 6; /* with pauses of 31 seconds in total */
constexpr int MEASURE_MS = 500;
constexpr uint64_t FREE_SPACE_MIN = 256 << 20;
constexpr int UNPACKED_FACTOR = 4;
constexpr int64_t UNPACKED_EXTRA = 64 << 20;
#define STOPPING "the scanner is shutting down"

int job_end(struct job *job, enum job_state state, const char *why)
{
	if (job->state == JOB_RUNNING) {
		job->state = state;
		job->error = why;
	}
	return -ECANCELED;
}

int job_fail(struct job *job, const char *fmt, ...)
{
	const char *why;
	va_list args;

	va_start(args, fmt);
	why = arena_vprintf(job->arena, fmt, args);
	va_end(args);
	return job_end(job, JOB_FAILED, why);
}

static int fail_on_disk(struct job *job, int rc)
{
	return job_end(job, JOB_POSTPONED,
		       arena_printf(job->arena, "the scanner cannot write to scanner.dir: %s",
				    err_text(rc)));
}

static bool is_lease_lost(const struct registry_response *r)
{
	return r->status == 409 || r->status == 401;
}

/* A failed renewal is repeated soon; the registry decides when the lease has ended. */
static int renew_lease(struct job *job)
{
	struct arena *a = arena_new();
	struct registry_request request = {.method = "POST",
					   .path = arena_printf(a, "jobs/%s/lease", job->id),
					   .body = "{}"};
	struct registry_response r = registry_send(a, &request);

	job->renew_at_ms = now_ms() + job->renew_interval_ms / (r.status == 204 ? 1 : 4);
	if (is_lease_lost(&r))
		job_end(job, JOB_ABANDONED, arena_strdup(job->arena, r.message));
	arena_free(a);
	return job->state == JOB_RUNNING ? 0 : -ECANCELED;
}

/* A small layer can unpack to any size, and other services may share the disk. */
static int check_disk(struct job *job)
{
	int64_t limit = UNPACKED_FACTOR * settings()->scanner_image_max + UNPACKED_EXTRA;
	struct statvfs fs;

	job->measure_at_ms = now_ms() + MEASURE_MS;
	if (tree_bytes(job->dir) > limit)
		return job_fail(job,
				"the unpacked image exceeds %lld MiB; raise scanner.image_max "
				"to scan it",
				(long long)(limit >> 20));
	if (statvfs(job->dir, &fs) == 0 &&
	    fs.f_bavail * fs.f_frsize < MIN(FREE_SPACE_MIN, fs.f_blocks * fs.f_frsize / 20))
		return fail_on_disk(job, -ENOSPC);
	return 0;
}

static int fail_on_timeout(struct job *job)
{
	return job_fail(job, "the job did not finish within scanner.timeout (%lld s)",
			(long long)settings()->scanner_timeout / 1000);
}

int job_continue(struct job *job)
{
	int64_t now = now_ms();

	if (job->state != JOB_RUNNING)
		return -ECANCELED;
	if (stop_requested())
		return job_end(job, JOB_RELEASED, STOPPING);
	if (now >= job->deadline_ms)
		return fail_on_timeout(job);
	if (now >= job->measure_at_ms && check_disk(job) < 0)
		return -ECANCELED;
	return now >= job->renew_at_ms ? renew_lease(job) : 0;
}

/* Returns 1 after a pause if the request should be repeated, 0 if it has succeeded. */
static int check_response(struct job *job, const struct registry_response *r, int try,
			  const char *action)
{
	/* A pull-through cache responds with 404 while its upstream registry lacks the blob. */
	bool is_temporary = registry_is_unavailable(r) || r->status == 404;

	if (job->state != JOB_RUNNING)
		return -ECANCELED;
	if (r->status / 100 == 2)
		return 0;
	if (is_lease_lost(r))
		return job_end(job, JOB_ABANDONED, r->message);
	if (!registry_is_unavailable(r) || try == TRIES)
		return job_end(job, is_temporary ? JOB_POSTPONED : JOB_FAILED,
			       arena_printf(job->arena, "cannot %s: %s", action, r->message));
	for (int64_t end = now_ms() + (500 << try); now_ms() < end; sleep_ms(TICK_MS))
		if (job_continue(job) < 0)
			return -ECANCELED;
	return 1;
}

int job_send(struct job *job, const char *method, const char *path, const char *body)
{
	struct registry_request request = {
		.method = method,
		.path = arena_printf(job->arena, "jobs/%s/%s", job->id, path),
		.body = body};
	int rc = 1;

	for (int try = 1; rc > 0; try++) {
		struct registry_response r = registry_send(job->arena, &request);

		rc = check_response(job, &r, try, "store the result");
	}
	return rc;
}

struct download {
	struct job *job;
	const char *digest;
	int fd;
	int64_t max;
	struct hasher hasher;
};

static int receive_data(void *context, const char *data, size_t len)
{
	struct download *d = context;
	int rc;

	if (d->hasher.total + len > (uint64_t)d->max)
		return job_fail(d->job, "%s has more than %lld bytes", d->digest,
				(long long)d->max);
	hasher_add(&d->hasher, data, len);
	if ((rc = file_write(d->fd, data, len)) < 0)
		return fail_on_disk(d->job, rc);
	return job_continue(d->job);
}

/* `kind` is "blobs" or "manifests". */
static int download(struct job *job, const char *kind, const char *digest, int64_t max, int fd)
{
	struct download d = {.job = job, .digest = digest, .fd = fd, .max = max};
	struct registry_request request = {
		.method = "GET", .receive = receive_data, .context = &d};
	struct digest expected, actual;
	int rc = 1;

	if (digest == NULL || digest_parse(digest, strlen(digest), &expected) < 0)
		return job_fail(job, "the manifest contains an invalid digest");
	request.path = arena_printf(job->arena, "jobs/%s/%s/%s", job->id, kind, digest);
	for (int try = 1; rc > 0; try++) {
		struct registry_response r;

		if (ftruncate(fd, 0) < 0 || lseek(fd, 0, SEEK_SET) < 0)
			return fail_on_disk(job, -errno);
		hasher_init(&d.hasher, expected.algorithm);
		r = registry_send(job->arena, &request);
		rc = check_response(job, &r, try,
				    arena_printf(job->arena, "download %s", digest));
	}
	if (rc < 0)
		return rc;
	hasher_digest(&d.hasher, &actual);
	if (!digest_equal(&expected, &actual))
		return job_end(
			job, JOB_POSTPONED,
			arena_printf(job->arena,
				     "the downloaded content does not match the digest %s",
				     digest));
	return 0;
}

static int download_to_memory(struct job *job, const char *kind, const char *digest, size_t max,
			      struct slice *out)
{
	int fd = memfd_create("download", MFD_CLOEXEC);
	int rc = fd < 0 ? fail_on_disk(job, -errno)
			: download(job, kind, digest, (int64_t)max, fd);
	off_t len = rc == 0 ? lseek(fd, 0, SEEK_CUR) : -1;

	if (rc == 0) {
		char *data = arena_alloc(job->arena, (size_t)MAX(len, 0) + 1);

		if (len < 0 || pread(fd, data, (size_t)len, 0) != len)
			rc = fail_on_disk(job, -EIO);
		*out = (struct slice){data, (size_t)len};
	}
	if (fd >= 0)
		close(fd);
	return rc;
}

int job_get_manifest(struct job *job, const char *digest, json_t **out)
{
	struct slice text;
	int rc = download_to_memory(job, "manifests", digest, MANIFEST_MAX, &text);

	if (rc < 0)
		return rc;
	*out = arena_own_json(job->arena,
			      json_loadb(text.data, text.len, JSON_ALLOW_NUL, NULL));
	return json_is_object(*out) ? 0 : job_fail(job, "the manifest is not a JSON object");
}

int job_get_blob(struct job *job, const char *digest, size_t max, struct slice *out)
{
	return download_to_memory(job, "blobs", digest, max, out);
}

static int create_file(struct job *job, const char *name)
{
	char *path = arena_printf(job->arena, "%s/%s", job->dir, name);
	int rc = make_directories(
		arena_memdup(job->arena, path, (size_t)(strrchr(path, '/') - path)));

	if (rc == 0 &&
	    (rc = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600)) < 0)
		rc = -errno;
	return rc < 0 ? fail_on_disk(job, rc) : rc;
}

int job_write_file(struct job *job, const char *name, const void *data, size_t len)
{
	int fd = create_file(job, name), rc;

	if (fd < 0)
		return fd;
	rc = file_write(fd, data, len);
	close(fd);
	return rc < 0 ? fail_on_disk(job, rc) : 0;
}

int job_write_json(struct job *job, const char *name, const json_t *json)
{
	char *text = canonical_json(json);
	int rc = job_write_file(job, name, text, strlen(text));

	free(text);
	return rc;
}

int job_save_blob(struct job *job, const char *digest, int64_t max, const char *name)
{
	int fd = create_file(job, name), rc;

	if (fd < 0)
		return fd;
	rc = download(job, "blobs", digest, max, fd);
	close(fd);
	return rc;
}

static int on_tool_progress(void *job)
{
	return job_continue(job);
}

int job_run_tool(struct job *job, enum tool tool, const char *const *args,
		 struct tool_result *out)
{
	struct tool_call call = {.tool = tool,
				 .args = args,
				 .dir = job->dir,
				 .database =
					 tool == TOOL_GRYPE ? database_path(job->arena) : NULL,
				 .deadline_ms = job->deadline_ms,
				 .progress = on_tool_progress,
				 .context = job};
	int rc = job_continue(job);

	if (rc < 0)
		return rc;
	rc = tool_run(job->arena, &call, out);
	/* A service manager may have sent its SIGTERM to the tool as well. */
	if (job_continue(job) < 0)
		return -ECANCELED;
	if (rc < 0)
		return job_end(job,
			       rc == ERR_LIMIT	       ? JOB_FAILED
			       : rc == ERR_UNAVAILABLE ? JOB_RELEASED
						       : JOB_POSTPONED,
			       out->message);
	if (out->status > 128)
		return job_end(job, JOB_POSTPONED,
			       arena_printf(job->arena, "%s was killed by signal %d%s",
					    tool_name(tool), out->status - 128,
					    out->status == 128 + SIGKILL
						    ? "; the scanner may need more memory"
						    : ""));
	return 0;
}

int job_fail_grype(struct job *job, const struct tool_result *grype)
{
	/* A damaged database would otherwise fail every job in the queue. */
	return job_end(job, database_load(job->arena) ? JOB_FAILED : JOB_RELEASED,
		       arena_printf(job->arena, "grype failed: %s", grype->message));
}
