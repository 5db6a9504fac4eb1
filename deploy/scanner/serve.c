/*
 * Takes one job at a time, runs its handler and reports the outcome. A child process downloads
 * new vulnerability databases meanwhile, so that pushes do not wait for it.
 */
#include "deploy/scanner/serve.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/scanner/database.h"
#include "deploy/scanner/job.h"
#include "deploy/scanner/registry.h"
#include "deploy/scanner/system.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/log.h"
#include "proto/base/sandbox.h"
#include "proto/json/json_arena.h"
#include "proto/settings/log_limit.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"

constexpr int IDLE_MS = 1000;
constexpr int BACKOFF_MAX_MS = 30000;
constexpr int UPDATE_INTERVAL_MS = 3600000;
constexpr int UPDATE_RETRY_MS = 300000;
constexpr int RELOAD_MS = 60000; /* of a database that failed its validation */
constexpr int LEASE_DEFAULT_S = 60;
#define ID_CHARACTERS "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_"

#define QUOTED(text)  log_quote((char[1200]){}, 1200, text, strlen(text))

static const struct {
	const char *type;
	int (*run)(struct job *job, json_t **result);
} HANDLERS[] = {{"read", read_job}, {"match", match_job}, {"verify", verify_job}};

struct updater {
	pid_t pid; /* 0: not running */
	int64_t due_ms;
};

static int update_database(pid_t parent)
{
	const char *built_at, *error;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
		return 1;
	closefrom(STDERR_FILENO + 1);
	error = database_install(arena_new(), -1, &built_at);
	if (error != NULL && !stop_requested())
		log_warn("cannot update the vulnerability database", "url=%s why=%s",
			 settings()->scanner_database_url, QUOTED(error));
	else if (error == NULL && built_at != NULL)
		log_info("downloaded a vulnerability database", "built_at=%s", built_at);
	else if (error == NULL)
		log_info("the vulnerability database is up to date", NULL);
	return error != NULL;
}

static void run_updater(struct updater *u)
{
	pid_t parent = getpid();
	int status;

	/* As process 1 of a container, this also reaps the orphans of tools. */
	for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
		if (pid == u->pid)
			*u = (struct updater){0, now_ms() + (status == 0 ? UPDATE_INTERVAL_MS
									 : UPDATE_RETRY_MS)};
	if (u->pid != 0 || now_ms() < u->due_ms ||
	    strcmp(settings()->scanner_database_url, "off") == 0)
		return;
	if ((u->pid = fork()) == 0)
		_exit(update_database(parent));
	if (u->pid < 0)
		*u = (struct updater){0, now_ms() + UPDATE_RETRY_MS};
}

static void finish_job(struct job *job, const json_t *result)
{
	char *body = canonical_json(result);

	if (job_send(job, "POST", "finish", body) < 0)
		log_debug("the result was not stored", "why=%s", QUOTED(job->error));
	free(body);
}

/* Returns the job to the queue, or reports its failure. If that fails, the lease expires. */
static void report_end(struct job *job)
{
	struct job report = *job;
	const char *text =
		error_line(job->arena, (struct slice){job->error, strlen(job->error)});
	json_t *result = arena_own_json(job->arena, json_pack("{s:s}", "error", text));

	report.state = JOB_RUNNING;
	report.deadline_ms = report.measure_at_ms = INT64_MAX;
	if (job->state == JOB_POSTPONED)
		json_object_set_new(result, "retry", json_true());
	if (job->state == JOB_RELEASED)
		registry_send(
			job->arena,
			&(struct registry_request){
				.method = "DELETE",
				.path = arena_printf(job->arena, "jobs/%s/lease", job->id)});
	else if (job->state != JOB_ABANDONED)
		finish_job(&report, result);
}

static void handle_job(struct job *job, const char *type)
{
	json_t *result = NULL;
	int rc = reset_directory(job->dir);

	if (rc < 0) {
		job_end(job, JOB_RELEASED,
			arena_printf(job->arena, "cannot create %s: %s", job->dir,
				     err_text(rc)));
		return;
	}
	for (size_t i = 0; i < countof(HANDLERS); i++) {
		if (strcmp(HANDLERS[i].type, type) != 0)
			continue;
		if (HANDLERS[i].run(job, &result) == 0)
			finish_job(job, result);
		return;
	}
	job_fail(job, "the scanner does not know this type of job; upgrade it");
}

/* Returns false if the scanner itself has a problem, and should pause. */
static bool run_job(struct arena *a, const json_t *document)
{
	static const char *const outcomes[] = {[JOB_FAILED] = "job failed",
					       [JOB_POSTPONED] = "job failed temporarily",
					       [JOB_RELEASED] = "job returned to the queue",
					       [JOB_ABANDONED] = "job lost its lease"};
	const char *type = text_member(document, "type"),
		   *digest = text_member(document, "digest");
	json_int_t lease = json_integer_value(json_object_get(document, "lease_seconds"));
	struct job job = {.arena = a, .document = document, .id = text_member(document, "id")};
	int64_t start = now_ms();
	int rc;

	if (*job.id == '\0' || strlen(job.id) > 100 ||
	    job.id[strspn(job.id, ID_CHARACTERS)] != '\0') {
		log_error("the registry sent a job without a valid ID", NULL);
		return false;
	}
	job.dir = arena_printf(a, "%s/scratch/%s", settings()->scanner_dir, job.id);
	job.deadline_ms = start + settings()->scanner_timeout;
	job.renew_interval_ms =
		(lease > 0 ? MIN(lease, LEASE_DEFAULT_S * 3) : LEASE_DEFAULT_S) * 1000 / 3;
	job.renew_at_ms = start + job.renew_interval_ms;
	log_debug("job started", "type=%s digest=%s", QUOTED(type), QUOTED(digest));
	handle_job(&job, type);
	if ((rc = remove_tree(job.dir)) < 0)
		log_warn("cannot delete the files of a job", "why=\"%s\"", err_text(rc));
	if (job.state == JOB_RUNNING) {
		log_info("job finished", "type=%s digest=%s ms=%lld", QUOTED(type),
			 QUOTED(digest), (long long)(now_ms() - start));
		return true;
	}
	log_warn(outcomes[job.state], "type=%s digest=%s why=%s", QUOTED(type), QUOTED(digest),
		 QUOTED(job.error));
	report_end(&job);
	return job.state == JOB_FAILED || job.state == JOB_ABANDONED;
}

static struct registry_response take_job(struct arena *a)
{
	json_t *programs = json_object();
	char *body;

	for (enum tool tool = 0; tool < TOOL_COUNT; tool++)
		json_object_set_new(programs, tool_name(tool), json_string(tool_version(tool)));
	json_object_set_new(programs, "packhouse-scanner", json_string(PACKHOUSE_VERSION));
	body = canonical_json(
		arena_own_json(a, json_pack("{s:s?, s:o}", "database_built_at",
					    database_built_at(), "programs", programs)));
	arena_defer(a, free, body);
	return registry_send(
		a, &(struct registry_request){.method = "POST", .path = "jobs", .body = body});
}

/* Returns the time to wait before the next call. *backoff_ms grows with each error in a row. */
static int64_t serve_once(struct arena *a, int64_t *backoff_ms)
{
	struct registry_response r = take_job(a);

	if (r.status == 204 || (r.status == 201 && run_job(a, r.json))) {
		*backoff_ms = 0;
		return r.status == 204 ? IDLE_MS : 0;
	}
	*backoff_ms = MIN(MAX(*backoff_ms * 2, IDLE_MS), BACKOFF_MAX_MS);
	if (r.status != 201 && !stop_requested())
		log_warn(r.status == 401
				 ? "the registry rejects the token in scanner.token_file"
				 : "cannot get a job from the registry",
			 "why=%s retry_ms=%lld", QUOTED(r.message), (long long)*backoff_ms);
	return *backoff_ms;
}

/* Returns the descriptor of the directory's lock. */
static int start_serving(struct arena *a)
{
	const char *dir = settings()->scanner_dir;
	int lock = lock_file(arena_printf(a, "%s/lock", dir), IDLE_MS);
	int rc = lock < 0 ? lock : reset_directory(arena_printf(a, "%s/scratch", dir));

	if (rc < 0) {
		log_error("cannot use scanner.dir", "path=%s why=\"%s\"", dir,
			  rc == -EWOULDBLOCK ? "another scanner is using it" : err_text(rc));
		return rc;
	}
	if (!sandbox_restricts_files())
		log_warn("Landlock is not available, so the tools can read the scanner's token",
			 NULL);
	if (!sandbox_restricts_network())
		log_warn("seccomp is not available, so the tools can use the network", NULL);
	if ((rc = process_write_pidfile()) < 0)
		return rc;
	log_limit_start();
	log_info("scanner started", "url=%s syft=%s grype=%s cosign=%s",
		 settings()->scanner_url, tool_version(TOOL_SYFT), tool_version(TOOL_GRYPE),
		 tool_version(TOOL_COSIGN));
	database_clean_up(a);
	database_activate_next(a);
	if (database_built_at() == NULL)
		database_load(a);
	return lock;
}

int serve(void)
{
	struct arena *a = arena_new();
	struct updater updater = {};
	int64_t backoff_ms = 0, reload_ms = now_ms() + RELOAD_MS;
	int lock = start_serving(a);

	arena_free(a);
	if (lock < 0)
		return 1;
	while (!stop_requested()) {
		int64_t pause_ms;

		a = arena_new();
		database_activate_next(a);
		if (database_built_at() == NULL && now_ms() >= reload_ms) {
			database_load(a);
			reload_ms = now_ms() + RELOAD_MS;
		}
		run_updater(&updater);
		pause_ms = serve_once(a, &backoff_ms);
		arena_free(a);
		sleep_ms(pause_ms);
	}
	if (updater.pid > 0 && kill(updater.pid, SIGTERM) == 0)
		waitpid(updater.pid, NULL, 0);
	registry_close();
	process_remove_pidfile();
	close(lock);
	log_info("scanner stopped", NULL);
	return 0;
}
