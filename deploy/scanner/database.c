/* Imports, downloads, validates and activates vulnerability databases. */
#include "deploy/scanner/database.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "deploy/scanner/system.h"
#include "deploy/scanner/tool.h"
#include "deploy/scanner/tool_output.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/rfc3339.h"
#include "proto/json/json_arena.h"
#include "proto/settings/settings.h"

constexpr int INSTALL_TIMEOUT_MS = 3600000;
constexpr int YEAR_2000 = 946684800;
constexpr int STATUS_TIMEOUT_MS = 600000;
constexpr int64_t ARCHIVE_MAX = (int64_t)16 << 30;
constexpr int FUTURE_MAX_S = 86400; /* the registry rejects a later build time */
#define SCHEMA	    "6"		    /* grype's subdirectory */
#define TIME_FORMAT "%Y-%m-%dT%H:%M:%SZ"

static char loaded_built_at[32];

static const char *path_of(struct arena *a, const char *name)
{
	return arena_printf(a, "%s/%s", settings()->scanner_dir, name);
}

const char *database_path(struct arena *a)
{
	return path_of(a, "database");
}

static const char *format_time(struct arena *a, time_t time)
{
	char text[sizeof(loaded_built_at)];
	struct tm tm;

	strftime(text, sizeof(text), TIME_FORMAT, gmtime_r(&time, &tm));
	return arena_strdup(a, text);
}

/* Returns the build time, which can be compared as text, or NULL and the reason. */
static const char *read_build_time(struct arena *a, const char *database, const char **why)
{
	struct tool_call call = {.tool = TOOL_GRYPE,
				 .args = TOOL_ARGS("db", "status", "--output=json"),
				 .database = database,
				 .deadline_ms = now_ms() + STATUS_TIMEOUT_MS};
	struct tool_result result;
	const json_t *status;
	int64_t built;

	*why = "it does not exist";
	if (access(database, F_OK) < 0)
		return NULL;
	if (tool_run(a, &call, &result) < 0 || result.status != 0) {
		*why = result.message;
		return NULL;
	}
	status = arena_own_json(a, json_loads(result.output.data, 0, NULL));
	*why = "grype reports no valid build time";
	if (!json_is_true(json_object_get(status, "valid")) ||
	    rfc3339_parse(text_member(status, "built"), &built) < 0 || built < YEAR_2000)
		return NULL;
	return format_time(a, built);
}

bool database_load(struct arena *a)
{
	const char *why, *built = read_build_time(a, database_path(a), &why);

	snprintf(loaded_built_at, sizeof(loaded_built_at), "%s", built != NULL ? built : "");
	if (built != NULL)
		log_info("using the vulnerability database", "built_at=%s", built);
	else
		log_warn(
			"no usable vulnerability database; images are not scanned until one is "
			"downloaded or imported",
			"why=%s", log_quote((char[1024]){}, 1024, why, strlen(why)));
	return built != NULL;
}

const char *database_built_at(void)
{
	return loaded_built_at[0] != '\0' ? loaded_built_at : NULL;
}

void database_activate_next(struct arena *a)
{
	const char *next = path_of(a, "database.next"), *old = path_of(a, "scratch/database");
	int rc;

	if (access(next, F_OK) < 0)
		return;
	remove_tree(old);
	if (((rc = file_rename(database_path(a), old)) < 0 && rc != -ENOENT) ||
	    (rc = file_rename(next, database_path(a))) < 0) {
		log_error("cannot activate the new vulnerability database", "why=\"%s\"",
			  err_text(rc));
		rename(old, database_path(a));
		return;
	}
	remove_tree(old);
	database_load(a);
}

void database_clean_up(struct arena *a)
{
	int lock = lock_file(path_of(a, "import.lock"), 0);

	if (lock >= 0) {
		remove_tree(path_of(a, "import"));
		close(lock);
	}
}

static int copy_archive(int from, int to)
{
	int64_t total = 0, deadline = now_ms() + INSTALL_TIMEOUT_MS;
	char data[65536];

	while (!stop_requested() && now_ms() < deadline) {
		ssize_t n;
		int rc;

		if (poll(&(struct pollfd){.fd = from, .events = POLLIN}, 1, TICK_MS) <= 0)
			continue;
		if ((n = read(from, data, sizeof(data))) <= 0)
			return n == 0 ? 0 : -errno;
		if ((total += n) > ARCHIVE_MAX)
			return -EFBIG;
		if ((rc = file_write(to, data, (size_t)n)) < 0)
			return rc;
	}
	return stop_requested() ? -ECANCELED : -ETIMEDOUT;
}

/* Copies the archive into `import/`, under the *name from which grype infers its format. */
static const char *stage_archive(struct arena *a, int fd, const char **name)
{
	static const char *const formats[][2] = {{"\x28\xB5\x2F\xFD", "archive.tar.zst"},
						 {"\x1F\x8B", "archive.tar.gz"},
						 {"\xFD\x37zXZ", "archive.tar.xz"},
						 {"SQLite format 3", "archive.db"}};
	const char *copy = path_of(a, "import/archive");
	int to = open(copy, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	int rc = to < 0 ? -errno : copy_archive(fd, to);
	char magic[16] = "";

	if (rc == 0 && pread(to, magic, sizeof(magic), 0) < 0)
		rc = -errno;
	if (to >= 0)
		close(to);
	for (size_t i = 0; rc == 0 && i < countof(formats); i++) {
		if (strncmp(magic, formats[i][0], strlen(formats[i][0])) != 0)
			continue;
		*name = formats[i][1];
		if (rename(copy, arena_printf(a, "%s/%s", path_of(a, "import"), *name)) == 0)
			return NULL;
		rc = -errno;
	}
	if (rc < 0)
		return arena_printf(a, "cannot copy the file to scanner.dir: %s", err_text(rc));
	return "the file is not a vulnerability database; expected a .tar.zst, .tar.gz or "
	       ".tar.xz archive, or an SQLite file";
}

static const char *const files[] = {"vulnerability.db", "import.json"};

/* grype downloads only if it finds nothing as new. Without these links it always does. */
static void link_database(struct arena *a, const char *from, const char *to)
{
	if (make_directories(arena_printf(a, "%s/" SCHEMA, to)) < 0)
		return;
	for (size_t i = 0; i < countof(files); i++)
		if (link(arena_printf(a, "%s/" SCHEMA "/%s", from, files[i]),
			 arena_printf(a, "%s/" SCHEMA "/%s", to, files[i])) < 0)
			return;
}

static const char *publish(struct arena *a, const char *staged)
{
	const char *next = path_of(a, "database.next");
	int rc = file_sync(arena_printf(a, "%s/" SCHEMA, staged));

	for (size_t i = 0; rc == 0 && i < countof(files); i++)
		rc = file_sync(arena_printf(a, "%s/" SCHEMA "/%s", staged, files[i]));
	if (rc == 0 && (rc = file_rename(next, path_of(a, "import/replaced"))) == -ENOENT)
		rc = 0;
	if (rc < 0 || (rc = file_rename(staged, next)) < 0)
		return arena_printf(a, "cannot save the new database: %s", err_text(rc));
	return NULL;
}

/* Runs with the import lock. */
static const char *install(struct arena *a, int fd, const char **built_at)
{
	const char *staged = path_of(a, "import/database"),
		   *newest = path_of(a, "database.next");
	const char *archive = NULL, *error, *why, *old, *new;
	const char *args[] = {"db", fd < 0 ? "update" : "import", NULL, NULL};
	struct tool_call call = {.tool = TOOL_GRYPE,
				 .args = args,
				 .dir = path_of(a, "import"),
				 .database = staged,
				 .writes_database = true,
				 .downloads = fd < 0};
	struct tool_result result;
	int rc;

	if ((rc = remove_tree(call.dir)) < 0 || (rc = make_directories(staged)) < 0)
		return arena_printf(a, "cannot create %s: %s", staged, err_text(rc));
	if (fd >= 0 && (error = stage_archive(a, fd, &archive)) != NULL)
		return error;
	if ((old = read_build_time(a, newest, &why)) == NULL)
		old = read_build_time(a, newest = database_path(a), &why);
	if (fd < 0 && old != NULL)
		link_database(a, newest, staged);
	args[2] = archive;
	call.deadline_ms = now_ms() + INSTALL_TIMEOUT_MS;
	if (tool_run(a, &call, &result) < 0 || result.status != 0)
		return result.message;
	if ((new = read_build_time(a, staged, &why)) == NULL)
		return arena_printf(a, "the new database is not usable: %s", why);
	if (strcmp(new, format_time(a, time(NULL) + FUTURE_MAX_S)) > 0)
		return arena_printf(a,
				    "the new database's build time %s is in the future; check "
				    "this machine's clock",
				    new);
	if (old != NULL && fd < 0 && strcmp(new, old) <= 0)
		return NULL;
	if (old != NULL && strcmp(new, old) < 0)
		return arena_printf(a,
				    "the new database (built %s) is older than the installed "
				    "one (built %s)",
				    new, old);
	*built_at = new;
	return publish(a, staged);
}

const char *database_install(struct arena *a, int fd, const char **built_at)
{
	int lock = lock_file(path_of(a, "import.lock"), INSTALL_TIMEOUT_MS);
	const char *error;

	*built_at = NULL;
	if (lock == -EWOULDBLOCK)
		return "another import or download is still running";
	if (lock < 0)
		return arena_printf(a, "cannot lock %s: %s", path_of(a, "import.lock"),
				    err_text(lock));
	error = install(a, fd, built_at);
	remove_tree(path_of(a, "import"));
	close(lock);
	return error;
}
