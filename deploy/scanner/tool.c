/*
 * Starts a tool and collects its output. Standard output goes through a pipe into a deleted
 * file, which is then mapped: its size is limited, it needs no heap memory, and the tool cannot
 * change it afterwards.
 */
#include "deploy/scanner/tool.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "deploy/scanner/system.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/file.h"
#include "proto/base/sandbox.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"

constexpr size_t OUTPUT_MAX = 1 << 30;
constexpr size_t SMALL_OUTPUT_MAX = 1 << 20; /* without a directory, the output is in memory */
constexpr int ERRORS_MAX = 4096;
constexpr int WORDS_MAX = 64;
constexpr int VERSION_TIMEOUT_MS = 120000;
constexpr int EXIT_NOT_STARTED = 127;

static struct {
	const char *name, *oldest, *version_flag, *version_member;
	char path[PATH_MAX], version[64];
} tools[TOOL_COUNT] = {
	[TOOL_SYFT] = {"syft", "1.44.0", "--output=json", "version", "", ""},
	[TOOL_GRYPE] = {"grype", "0.110.0", "--output=json", "version", "", ""},
	[TOOL_COSIGN] = {"cosign", "3.0.4", "--json", "gitVersion", "", ""},
};

static const char *const ENVIRONMENT[] = {
	"PATH=/usr/bin:/bin",
	"NO_COLOR=1",
	"SYFT_CHECK_FOR_APP_UPDATE=false",
	"SYFT_LOG_LEVEL=error",
	"SYFT_GOLANG_USE_PACKAGES_LIB=false",
	"SYFT_FILE_METADATA_SELECTION=none",
	"SYFT_UNKNOWNS_REMOVE_WHEN_PACKAGES_DEFINED=false",
	"SYFT_UNKNOWNS_EXECUTABLES_WITHOUT_PACKAGES=false",
	"SYFT_UNKNOWNS_UNEXPANDED_ARCHIVES=false",
	"GRYPE_CHECK_FOR_APP_UPDATE=false",
	"GRYPE_LOG_LEVEL=error",
	"GRYPE_EXTERNAL_SOURCES_ENABLE=false",
	"GRYPE_DB_AUTO_UPDATE=false",
	"GRYPE_DB_VALIDATE_AGE=false",
	"GRYPE_DB_VALIDATE_BY_HASH_ON_START=true",
	"GRYPE_DB_REQUIRE_UPDATE_CHECK=true",
	"GRYPE_DB_MAX_UPDATE_CHECK_FREQUENCY=0s",
	"GRYPE_DB_UPDATE_DOWNLOAD_TIMEOUT=1h",
};

struct process {
	pid_t pid;
	struct pollfd pipes[2]; /* standard output and error; -1 after their end */
	int output_fd;
	size_t output_len, output_max;
	char errors[ERRORS_MAX]; /* the end of standard error */
	size_t errors_len;
};

static char **environment_of(struct arena *a, const struct tool_call *call, const char *tmp)
{
	const struct settings *s = settings();
	char **env = arena_alloc(a, WORDS_MAX * sizeof(*env));
	size_t n = countof(ENVIRONMENT);

	memcpy(env, ENVIRONMENT, sizeof(ENVIRONMENT));
	env[n++] = arena_printf(a, "HOME=%s", tmp != NULL ? tmp : "/nonexistent");
	env[n++] = arena_printf(a, "TMPDIR=%s", tmp != NULL ? tmp : "/nonexistent");
	if (call->database != NULL)
		env[n++] = arena_printf(a, "GRYPE_DB_CACHE_DIR=%s", call->database);
	if (call->downloads) {
		env[n++] = arena_printf(a, "GRYPE_DB_UPDATE_URL=%s", s->scanner_database_url);
		env[n++] = arena_printf(a, "HTTP_PROXY=%s", s->gateway_outgoing_proxy);
		env[n++] = arena_printf(a, "HTTPS_PROXY=%s", s->gateway_outgoing_proxy);
		env[n++] = arena_printf(a, "NO_PROXY=%s", s->gateway_outgoing_no_proxy);
	}
	return env;
}

/* Runs in the child. It returns only after an error. */
static int exec_tool(struct arena *a, const struct tool_call *call, pid_t parent)
{
	const char *path = tools[call->tool].path, *ca = settings()->gateway_outgoing_ca;
	const char *tmp = call->dir != NULL ? arena_printf(a, "%s/tmp", call->dir) : NULL;
	struct sandbox sandbox = {
		.readable = {path, call->dir, call->database},
		.writable = {tmp, call->writes_database ? call->database : NULL},
		.network = call->downloads};
	const char *argv[WORDS_MAX] = {tools[call->tool].name};
	char **env = environment_of(a, call, tmp);
	int rc, oom = open("/proc/self/oom_score_adj", O_WRONLY);

	for (size_t i = 0; call->args[i] != NULL; i++) {
		assert(i + 2 < WORDS_MAX);
		argv[i + 1] = call->args[i];
	}
	if (call->downloads && *ca != '\0') {
		char **end = env;

		if ((sandbox.readable[3] = realpath(ca, NULL)) == NULL)
			return -errno;
		while (*end != NULL)
			end++;
		*end = arena_printf(a, "GRYPE_DB_CA_CERT=%s", sandbox.readable[3]);
	}
	/* When memory runs out, the kernel should kill the tool and spare the scanner. */
	if (oom >= 0)
		dprintf(oom, "1000");
	closefrom(STDERR_FILENO + 1);
	signal(SIGPIPE, SIG_DFL);
	if (setsid() < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
	    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0}) < 0 ||
	    chdir(call->dir != NULL ? call->dir : "/dev") < 0)
		return -errno;
	if (getppid() != parent)
		return -ESRCH;
	if ((rc = sandbox_enter(&sandbox)) < 0)
		return rc;
	execve(path, (char *const *)argv, env);
	return -errno;
}

static int start_process(struct arena *a, const struct tool_call *call, struct process *p)
{
	int output[2] = {-1, -1}, errors[2] = {-1, -1}, rc = 0;
	pid_t parent = getpid();

	if (pipe(output) < 0 || pipe(errors) < 0 || (p->pid = fork()) < 0) {
		rc = -errno;
	} else if (p->pid == 0) {
		int null = open("/dev/null", O_RDONLY);

		if (null >= 0 && dup2(null, STDIN_FILENO) >= 0 &&
		    dup2(output[1], STDOUT_FILENO) >= 0 && dup2(errors[1], STDERR_FILENO) >= 0)
			dprintf(STDERR_FILENO, "%s", err_text(exec_tool(a, call, parent)));
		_exit(EXIT_NOT_STARTED);
	}
	p->pipes[0] = (struct pollfd){.fd = output[0], .events = POLLIN};
	p->pipes[1] = (struct pollfd){.fd = errors[0], .events = POLLIN};
	if (output[1] >= 0)
		close(output[1]);
	if (errors[1] >= 0)
		close(errors[1]);
	return rc;
}

static int read_pipe(struct process *p, int which)
{
	char data[65536];
	ssize_t n = read(p->pipes[which].fd, data, which == 0 ? sizeof(data) : ERRORS_MAX / 2);
	size_t len = (size_t)n;

	if (n < 0)
		return errno == EINTR ? 0 : -errno;
	if (n == 0) {
		close(p->pipes[which].fd);
		p->pipes[which].fd = -1;
	} else if (which == 0) {
		p->output_len += len;
		return p->output_len > p->output_max ? ERR_LIMIT
						     : file_write(p->output_fd, data, len);
	} else {
		if (p->errors_len + len > ERRORS_MAX) {
			memmove(p->errors, p->errors + p->errors_len + len - ERRORS_MAX,
				ERRORS_MAX - len);
			p->errors_len = ERRORS_MAX - len;
		}
		memcpy(p->errors + p->errors_len, data, len);
		p->errors_len += len;
	}
	return 0;
}

/* Does not reap the process, so its ID still names its process group. */
static bool has_exited(pid_t pid)
{
	siginfo_t info = {};

	return waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
	       info.si_pid != 0;
}

static int collect_output(const struct tool_call *call, struct process *p)
{
	for (;;) {
		bool exited = has_exited(p->pid),
		     open = p->pipes[0].fd >= 0 || p->pipes[1].fd >= 0;
		int rc = 0;

		if (exited && !open)
			return 0;
		if (exited) /* its children hold the pipes */
			kill(-p->pid, SIGKILL);
		if (stop_requested() ||
		    (call->progress != NULL && call->progress(call->context) < 0))
			return -ECANCELED;
		if (now_ms() >= call->deadline_ms)
			return -ETIMEDOUT;
		if (poll(p->pipes, 2, open ? TICK_MS : 2) <= 0)
			continue;
		for (int i = 0; i < 2 && rc == 0; i++)
			if (p->pipes[i].revents != 0)
				rc = read_pipe(p, i);
		if (rc < 0)
			return rc;
	}
}

/* Kills what is left of the process group, and returns the status as a shell reports it. */
static int reap_process(pid_t pid)
{
	int status = 0;

	kill(pid, SIGKILL);
	kill(-pid, SIGKILL);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		continue;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static int open_output(struct arena *a, const char *dir)
{
	char *name;
	int fd, rc;

	if (dir == NULL)
		return (fd = memfd_create("output", MFD_CLOEXEC)) < 0 ? -errno : fd;
	if ((rc = reset_directory(arena_printf(a, "%s/tmp", dir))) < 0)
		return rc;
	name = arena_printf(a, "%s/output", dir);
	if ((fd = open(name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)) < 0)
		return -errno;
	unlink(name);
	return fd;
}

static void unmap_output(void *mapping)
{
	const struct slice *s = mapping;

	munmap((void *)s->data, s->len + 1);
}

static int map_output(struct arena *a, const struct process *p, struct slice *out)
{
	struct slice *mapping = arena_alloc(a, sizeof(*mapping));
	int rc = file_write(p->output_fd, "", 1);

	if (rc < 0)
		return rc;
	mapping->len = p->output_len;
	mapping->data = mmap(NULL, mapping->len + 1, PROT_READ, MAP_PRIVATE, p->output_fd, 0);
	if (mapping->data == MAP_FAILED)
		return -errno;
	arena_defer(a, unmap_output, mapping);
	*out = *mapping;
	return 0;
}

int tool_run(struct arena *a, const struct tool_call *call, struct tool_result *out)
{
	struct process p = {.output_fd = open_output(a, call->dir),
			    .output_max = call->dir != NULL ? OUTPUT_MAX : SMALL_OUTPUT_MAX};
	const char *name = tool_name(call->tool);
	int rc = p.output_fd;

	*out = (struct tool_result){.output = {"", 0}};
	if (rc >= 0) {
		if ((rc = start_process(a, call, &p)) == 0) {
			rc = collect_output(call, &p);
			out->status = reap_process(p.pid);
		}
		if (rc == 0)
			rc = map_output(a, &p, &out->output);
		for (int i = 0; i < 2; i++)
			if (p.pipes[i].fd >= 0)
				close(p.pipes[i].fd);
		close(p.output_fd);
	}
	out->message = error_line(a, (struct slice){p.errors, p.errors_len});
	if (rc == 0 && out->status == EXIT_NOT_STARTED) {
		out->message = arena_printf(a, "cannot start %s: %s", name, out->message);
		return ERR_UNAVAILABLE;
	}
	if (rc == ERR_LIMIT)
		out->message = arena_printf(a, "the output of %s exceeds %zu MiB", name,
					    p.output_max >> 20);
	else if (rc < 0)
		out->message = arena_printf(a, "%s did not finish: %s", name,
					    rc == -ETIMEDOUT ? "timeout" : err_text(rc));
	return rc;
}

static bool find_tool(struct arena *a, enum tool tool)
{
	const char *directory = settings()->scanner_tools, *list = getenv("PATH");
	const char *separators = *directory != '\0' ? "" : ":";

	if (*directory != '\0' || list == NULL)
		list = directory;
	for (size_t len; *list != '\0'; list += len + (list[len] != '\0')) {
		const char *path;

		len = strcspn(list, separators);
		path = arena_printf(a, "%.*s/%s", (int)len, list, tools[tool].name);
		if (access(path, X_OK) == 0 && realpath(path, tools[tool].path) != NULL)
			return true;
	}
	return false;
}

const char *tool_check(struct arena *a, enum tool tool)
{
	const char *name = tools[tool].name, *directory = settings()->scanner_tools, *version;
	struct tool_call call = {.tool = tool,
				 .args = TOOL_ARGS("version", tools[tool].version_flag),
				 .deadline_ms = now_ms() + VERSION_TIMEOUT_MS};
	struct tool_result result;

	if (!find_tool(a, tool))
		return arena_printf(
			a,
			"%s is missing from %s, or this user cannot run it; install "
			"version %s or later, and set scanner.tools to its directory",
			name, *directory != '\0' ? directory : "PATH", tools[tool].oldest);
	if (tool_run(a, &call, &result) < 0 || result.status != 0)
		return arena_printf(a, "`%s version` failed: %s", tools[tool].path,
				    result.message);
	version = text_member(arena_own_json(a, json_loads(result.output.data, 0, NULL)),
			      tools[tool].version_member);
	version += *version == 'v';
	snprintf(tools[tool].version, sizeof(tools[tool].version), "%.*s",
		 (int)strspn(version, "0123456789."), version);
	if (tools[tool].version[0] == '\0')
		return arena_printf(a, "%s reports no version; install release %s or later",
				    tools[tool].path, tools[tool].oldest);
	if (!tool_is_at_least(tool, tools[tool].oldest))
		return arena_printf(a,
				    "%s is version %s, which is too old; install %s or later",
				    tools[tool].path, tools[tool].version, tools[tool].oldest);
	return NULL;
}

const char *tool_name(enum tool tool)
{
	return tools[tool].name;
}

const char *tool_path(enum tool tool)
{
	return tools[tool].path;
}

const char *tool_version(enum tool tool)
{
	return tools[tool].version;
}

bool tool_is_at_least(enum tool tool, const char *version)
{
	return strverscmp(tools[tool].version, version) >= 0;
}
