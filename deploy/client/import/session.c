/*
 * The import's connection to this registry: retries, signals, and the lock that excludes other
 * imports. The lock is a lease in PostgreSQL, which expires a minute after its last renewal.
 */
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/import/import.h"

#define STATE_PATH "admin/import/state"
constexpr int RENEWAL_S = 10;
constexpr int RETRY_PAUSE_S = 2;
constexpr int RETRIES = 60;
constexpr int CLEANUP_RETRIES = 2;
constexpr int ANNOUNCED_PAUSE_S = 30;
constexpr int EXIT_INTERRUPTED = 130;

static volatile sig_atomic_t interrupted;
static enum { STARTING, RUNNING, ENDING } phase;
static json_t *holder;
static time_t renewed_at;
static void (*session_cleanup)(void);

static void on_signal(int number)
{
	interrupted = number;
}

/* A second Ctrl-C skips the cleanup. A signal that nohup ignores stays ignored. */
static void catch_signal(int number)
{
	struct sigaction previous, action = {.sa_handler = on_signal};

	action.sa_flags = number == SIGINT ? (int)SA_RESETHAND : 0;
	if (sigaction(number, NULL, &previous) == 0 && previous.sa_handler != SIG_IGN)
		sigaction(number, &action, NULL);
}

static struct reply send_request(const char *token, const char *method, const char *path,
				 const json_t *body)
{
	struct credentials admin = *credentials(), caller = admin;
	/* The callers retry, because they must renew the lock with the administrator's token.
	 */
	http_retry_policy *policy = http_set_retry_policy(NULL);
	struct reply reply;
	struct response r;

	caller.token = or_else(token, admin.token);
	credentials_override(&caller);
	r = http_send(method, path, body != NULL ? as_json(body) : NULL, NULL);
	credentials_override(&admin);
	http_set_retry_policy(policy);
	if (r.status == 0)
		return (struct reply){.error = NOT_RESPONDING};
	reply = (struct reply){r.status, owned(json_loadb(r.body.data, r.body.len, 0, NULL)),
			       r.next_page, NULL};
	if (r.status / 100 != 2)
		reply.error = format("%s (%ld)", error_message(&r), r.status);
	return reply;
}

static int retries_for(long status, const char *method, const char *path)
{
	/* During an upgrade, some gateways lack the import's routes. */
	bool is_outdated =
		status == 404 && phase != STARTING && strstr(path, "admin/import/") == path;
	/* A POST that failed may have been carried out. A surplus rule or token expires. */
	bool is_repeatable =
		!equal(method, "POST") || strstr(path, "admin/") == path ||
		has_word("/remotes /test /export", or_else(strrchr(path, '/'), path));

	if (is_outdated || (is_repeatable && (status == 0 || status >= 500)))
		return phase == RUNNING ? RETRIES : CLEANUP_RETRIES;
	return status == 429 ? RETRIES : 0;
}

static void exit_if_interrupted(void)
{
	if (interrupted == 0 || phase != RUNNING)
		return;
	end_session();
	exit(EXIT_INTERRUPTED);
}

/* Sleeps and returns true if the request should be repeated. */
static bool wait_to_retry(int attempt, long status, const char *method, const char *path)
{
	if (attempt >= retries_for(status, method, path))
		return false;
	sleep(RETRY_PAUSE_S);
	exit_if_interrupted();
	return true;
}

/* For the requests that the code of `apply` sends by itself. */
static bool retry_in_session(int attempt, long status, const char *method, const char *path)
{
	if (!wait_to_retry(attempt, status, method, path))
		return false;
	keep_session();
	return true;
}

struct reply call_as(const char *token, const char *method, const char *path,
		     const json_t *body)
{
	for (int attempt = 0;; attempt++) {
		struct reply reply;

		keep_session();
		reply = send_request(token, method, path, body);
		if (!wait_to_retry(attempt, reply.status, method, path))
			return reply;
	}
}

struct reply call_registry(const char *method, const char *path, const json_t *body)
{
	return call_as(NULL, method, path, body);
}

json_t *require_reply(struct reply reply)
{
	if (reply.error != NULL)
		fail("%s", reply.error);
	return reply.body;
}

json_t *list_registry(const char *path)
{
	json_t *all = pack("[]");
	size_t pages = 0;

	for (path = with_query(path, "per_page", "100"); path != NULL; count_page(&pages)) {
		struct reply reply = call_registry("GET", path, NULL);

		json_array_extend(all, require_reply(reply));
		path = reply.next_page;
	}
	return all;
}

static struct reply send_state(json_t *fields)
{
	json_object_set(fields, "holder", holder);
	for (int attempt = 0;; attempt++) {
		struct reply reply;

		renewed_at = time(NULL);
		reply = send_request(NULL, "POST", STATE_PATH, fields);
		if (!wait_to_retry(attempt, reply.status, "POST", STATE_PATH))
			return reply;
	}
}

static const char *describe_holder(const json_t *state)
{
	return format("process %s on %s", text_at(state, "holder.pid"),
		      text_at(state, "holder.host"));
}

json_t *update_state(json_t *fields)
{
	json_t *state = require_reply(send_state(fields));

	if (!true_at(state, "held"))
		fail("this import was inactive for too long, and another one took over (%s); "
		     "run the command again when that has ended",
		     describe_holder(state));
	return state;
}

void keep_session(void)
{
	exit_if_interrupted();
	/* Unlike the monotonic clock, this one advances while a laptop is suspended. */
	if (phase == RUNNING && holder != NULL && llabs(time(NULL) - renewed_at) >= RENEWAL_S) {
		struct arena *outer = begin_scope();

		update_state(pack("{}"));
		end_scope(outer);
	}
}

void pause_for_source(int seconds, const char *error)
{
	time_t end = time(NULL) + seconds;
	struct tm local;

	if (seconds >= ANNOUNCED_PAUSE_S && localtime_r(&end, &local) != NULL)
		notice("%s is unavailable or is rate limiting: resuming at %02d:%02d; "
		       "last error: %s",
		       source.address.host, local.tm_hour, local.tm_min, error);
	for (; seconds > 0; seconds -= RENEWAL_S) {
		keep_session();
		sleep(seconds < RENEWAL_S ? (unsigned)seconds : RENEWAL_S);
	}
}

/* Identifies this kernel and PID namespace. Returns NULL if the system does not reveal them. */
static const char *pid_namespace(void)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	char boot[37];
	struct stat info;
	bool known = file != NULL && fgets(boot, sizeof(boot), file) != NULL &&
		     stat("/proc/self/ns/pid", &info) == 0;

	if (file != NULL)
		fclose(file);
	return known ? format("%s/%ju", boot, (uintmax_t)info.st_ino) : NULL;
}

static bool has_exited(const json_t *other)
{
	json_int_t pid = integer_at(other, "pid");

	return equal(string_at(other, "pid_namespace"), string_at(holder, "pid_namespace")) &&
	       pid > 0 && pid <= INT32_MAX && kill((pid_t)pid, 0) < 0 && errno == ESRCH;
}

static void acquire_lock(void)
{
	char host[256] = "";
	struct reply reply;
	json_t *state;

	gethostname(host, sizeof(host) - 1);
	holder = pack("{ss si ss* ss}", "host", escaped(host), "pid", (int)getpid(),
		      "pid_namespace", pid_namespace(), "started_at", time_from_now(0));
	reply = send_state(pack("{ss}", "lock", "acquire"));
	if (reply.status == 404 &&
	    call_registry("GET", "admin/remotes?per_page=1", NULL).error == NULL)
		fail("the registry is older than this client: upgrade all its gateways, or run "
		     "its own `packhouse import` on its host");
	if (reply.status == 403 || reply.status == 404)
		set_hint("An import requires a site administrator's token "
			 "with the site_admin scope. On the registry's host, add --as-admin.");
	state = require_reply(reply);
	if (!true_at(state, "held") && has_exited(member(state, "holder")))
		state = require_reply(send_state(pack("{ss sO}", "lock", "acquire", "replaces",
						      member(state, "holder"))));
	if (!true_at(state, "held")) {
		set_hint("The lock of an import that was killed expires within a minute.");
		fail("another import is running (%s); wait until it ends",
		     describe_holder(state));
	}
}

void begin_session(void (*cleanup)(void))
{
	acquire_lock();
	begin_unlocked_session(cleanup);
	http_set_retry_policy(retry_in_session);
}

void begin_unlocked_session(void (*cleanup)(void))
{
	phase = RUNNING;
	session_cleanup = cleanup;
	set_error_cleanup(end_session);
	http_tolerate_outages();
	catch_signal(SIGINT);
	catch_signal(SIGTERM);
	catch_signal(SIGHUP);
	catch_signal(SIGPIPE);
}

void end_session(void)
{
	phase = ENDING;
	set_error_cleanup(NULL);
	erase_progress();
	session_cleanup();
	if (holder != NULL)
		send_state(pack("{ss}", "lock", "release"));
}
