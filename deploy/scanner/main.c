/* packhouse-scanner: the command line. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/scanner/database.h"
#include "deploy/scanner/registry.h"
#include "deploy/scanner/serve.h"
#include "deploy/scanner/system.h"
#include "deploy/scanner/tool.h"
#include "proto/base/sandbox.h"
#include "proto/settings/args.h"
#include "proto/settings/check.h"
#include "proto/settings/confine.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"

constexpr int EXIT_USAGE = 2;

static const char USAGE[] =
	"Usage: packhouse-scanner [COMMAND] [--config FILE] [--key=value]...\n"
	"\n"
	"Scans images for vulnerabilities and verifies signatures for a Packhouse registry.\n"
	"\n"
	"  serve          take jobs from scanner.url until SIGTERM (the default)\n"
	"  check          check that syft, grype and cosign are installed and recent enough\n"
	"  database FILE  import a vulnerability database, also while the scanner runs;\n"
	"                 FILE may be - for standard input\n";

static int report(int status, const char *message)
{
	fprintf(stderr, "packhouse-scanner: %s\n", message);
	return status;
}

static void check_dir_setting(void)
{
	if (*settings()->scanner_dir == '\0')
		settings_wrong("scanner.dir",
			       "a directory is required, such as /var/lib/packhouse-scanner");
}

static void check_serve_settings(void)
{
	check_dir_setting();
	registry_check_settings();
	settings_check_pidfile();
}

/* Creates scanner.dir and makes the setting absolute, because the tools run elsewhere. */
static const char *prepare_dir(struct arena *a)
{
	const char *dir = settings()->scanner_dir;
	char path[PATH_MAX], why[256];
	int rc;

	if (geteuid() == 0)
		return "refusing to run as root, because the tools parse untrusted files; run "
		       "this command as the user that owns scanner.dir";
	if ((rc = make_directories(dir)) == 0 &&
	    (realpath(dir, path) == NULL || access(path, W_OK | X_OK) < 0))
		rc = -errno;
	if (rc == 0)
		rc = settings_set("scanner.dir", path, why, sizeof(why));
	return rc < 0 ? arena_printf(a, "cannot use scanner.dir %s: %s", dir, err_text(rc))
		      : NULL;
}

static int run_check(struct arena *a, const char *)
{
	int status = 0;

	for (enum tool tool = 0; tool < TOOL_COUNT; tool++) {
		const char *error = tool_check(a, tool);

		if (error != NULL)
			status = report(1, error);
		else
			printf("%s %s: %s\n", tool_name(tool), tool_version(tool),
			       tool_path(tool));
	}
	printf("file access of the tools: %s\n",
	       sandbox_restricts_files() ? "restricted" : "not restricted (no Landlock)");
	printf("network access of the tools: %s\n",
	       sandbox_restricts_network() ? "restricted" : "not restricted (no seccomp)");
	return status;
}

static int run_serve(struct arena *a, const char *)
{
	const char *error = prepare_dir(a);

	for (enum tool tool = 0; tool < TOOL_COUNT && error == NULL; tool++)
		error = tool_check(a, tool);
	if (stop_requested())
		return 0;
	return error != NULL ? report(1, error) : serve();
}

static int run_database(struct arena *a, const char *file)
{
	const char *error, *built_at;
	int fd;

	if (file == NULL)
		return report(EXIT_USAGE,
			      "the command needs a file: packhouse-scanner database FILE");
	if ((error = prepare_dir(a)) != NULL || (error = tool_check(a, TOOL_GRYPE)) != NULL)
		return report(1, error);
	fd = strcmp(file, "-") == 0 ? STDIN_FILENO : open(file, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return report(1, arena_printf(a, "cannot open %s: %s", file, err_text(-errno)));
	error = database_install(a, fd, &built_at);
	close(fd);
	if (error != NULL)
		return report(1, arena_printf(a, "nothing was imported: %s", error));
	printf("Imported the vulnerability database built at %s.\n", built_at);
	return 0;
}

static const struct command {
	const char *name;
	bool has_operand;
	settings_check *check;
	int (*run)(struct arena *a, const char *operand);
} COMMANDS[] = {
	{"serve", false, check_serve_settings, run_serve},
	{"check", false, NULL, run_check},
	{"database", true, check_dir_setting, run_database},
};

static int dispatch(struct arena *a, char *const *argv)
{
	struct syntax *syntax = syntax_read(a, "[COMMAND] [FILE]");
	const char *error, *name, *file;
	struct arguments args;

	syntax->take_setting = args_take_setting;
	args = syntax_parse(a, syntax, argv);
	if ((error = syntax_check(a, syntax, &args)) != NULL)
		return report(EXIT_USAGE, error);
	name = args.operand_count > 0 ? args.operands[0] : "serve";
	file = args.operand_count > 1 ? args.operands[1] : NULL;
	for (size_t i = 0; i < countof(COMMANDS); i++) {
		if (strcmp(COMMANDS[i].name, name) != 0)
			continue;
		if (file != NULL && !COMMANDS[i].has_operand)
			return report(EXIT_USAGE,
				      arena_printf(a, "unexpected argument %s", file));
		settings_load(args.setting_count, args.settings, BY_SCANNER, USAGE,
			      COMMANDS[i].check);
		process_log_open("scanner");
		confine_core_dumps();
		stop_on_signals();
		return COMMANDS[i].run(a, file);
	}
	return report(EXIT_USAGE,
		      arena_printf(a, "unknown command %s; --help lists the commands", name));
}

int main(int argc, char **argv)
{
	static struct arena *arena; /* settings_load() may exit */
	int status;

	process_begin();
	arena = arena_new();
	status = dispatch(arena, argv + (argc > 0));
	arena_free(arena);
	return status;
}
