/* packhouse-metadb: chooses the subcommand and loads the settings. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/keeper/cli/bucket.h"
#include "metadb/keeper/cli/check_settings.h"
#include "metadb/keeper/cli/commands.h"
#include "metadb/keeper/cli/keys.h"
#include "metadb/keeper/cli/nodes.h"
#include "metadb/keeper/cli/streams.h"
#include "metadb/keeper/cli/verify_images.h"
#include "metadb/keeper/sync/sync.h"
#include "metadb/migrate/migrate.h"
#include "proto/base/log.h"
#include "proto/model/cluster.h"
#include "proto/settings/args.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"

#define EXIT_USAGE 2

static const char usage[] =
	"usage: packhouse-metadb COMMAND [--config FILE] [--key=value]…\n"
	"  migrate [--dry-run] [--wait 10m]\n"
	"      Create or upgrade the database schema. --dry-run prints the steps instead.\n"
	"      --wait waits up to the given time for PostgreSQL to accept connections.\n"
	"  serve\n"
	"      Run the keeper, which maintains the cluster map and runs background jobs.\n"
	"  admin-token --login NAME [--file FILE]\n"
	"      Print a new token for the site administrator NAME. With --file, activate\n"
	"      the token in FILE instead.\n"
	"  admin-token --new\n"
	"      Print an inactive token. Save it in a file, then activate it with --file.\n"
	"  admin-password --login NAME\n"
	"      Print a code for setting the password of the site administrator NAME.\n"
	"      To use it, open /setup#CODE on the registry in a browser.\n"
	"  scanner-token --name NAME [--file FILE | --remove]\n"
	"      Register the scanner NAME and print a new token. Any previous token stops\n"
	"      working. If FILE contains the scanner's current token, print that token\n"
	"      and change nothing. FILE may be - for standard input.\n"
	"      With --remove, delete the scanner NAME.\n"
	"  status [--json]\n"
	"      List the registry's problems, with a remedy for each. The exit status is 1\n"
	"      if one of them is a warning or critical.\n"
	"  check [--sample N] [--json]\n"
	"      Check the database and the stored replicas for consistency (read-only).\n"
	"      --sample compares the replicas of only N partitions. Exit status: 0 if\n"
	"      clean, 1 if there are findings, 2 if the check could not run.\n"
	"  sync (--file FILE | --url URL) [--org LOGIN] [--token-file FILE] [--dry-run]\n"
	"       [--prune] [--create-users]\n"
	"      Import the members, teams and repositories of organizations from a file\n"
	"      or from a GitHub-compatible API.\n"
	"  sync --forges [--org LOGIN] [--dry-run] [--prune] [--removals N]\n"
	"      Sync organizations with the GitHub, Gitea or GitLab servers listed in\n"
	"      keeper.forges. Sync does not apply mass removals without confirmation.\n"
	"      --removals allows it to remove a total of up to N members, teams, team\n"
	"      memberships, repositories and roles from each organization.\n"
	"  sync --status [--org LOGIN]\n"
	"      Print the problems and warnings of the last forge sync.\n"
	"  sync --export [--org LOGIN]\n"
	"      Print members, teams and repositories in the format that --file reads.\n"
	"  nodes [--json]\n"
	"      List the storage daemons and show the progress of rebalancing.\n"
	"  nodes admit|drain|keep|out|remove NAME… [lose=N] [--dry-run] [--wait]\n"
	"      admit: add the named daemons to the cluster.\n"
	"      drain: move their data to other daemons.\n"
	"      keep: return draining or marked-out daemons to service.\n"
	"      out: rebuild their data from other replicas.\n"
	"      remove: drain and remove them; lose=N accepts the loss of N layers.\n"
	"      --wait returns when rebalancing has finished.\n"
	"  nodes set NAME [weight=N] [host=NAME]\n"
	"      Set a daemon's weight (a percentage of its normal share) or its host.\n"
	"  nodes replicas N [--dry-run] [--wait]\n"
	"      Change the number of replicas.\n"
	"  nodes pause [--out] DURATION\n"
	"      Pause rebalancing. With --out, rebalancing continues, but the keeper does\n"
	"      not automatically mark unreachable daemons as out.\n"
	"  nodes resume\n"
	"      End both kinds of pause.\n"
	"  bucket status [--json]\n"
	"      Show the mode, the statistics and the last error of the S3 bucket.\n"
	"  bucket test [--json]\n"
	"      Send each kind of request to the bucket, and report those that fail.\n"
	"      If the database is available, also check packhouse.json, the marker object\n"
	"      that records which registry owns the bucket prefix.\n"
	"  bucket wait [--timeout 1h] [--json]\n"
	"      Wait until the layers pushed so far are in the bucket (tier and primary\n"
	"      modes), on the disks (drain mode), or in both places (copy mode).\n"
	"  bucket check [--read] [--json]\n"
	"      Compare the objects with the database. --read also verifies their digests.\n"
	"  bucket sweep [--yes] [--json]\n"
	"      List the unknown objects below blobs/ that are older than\n"
	"      keeper.deletion_delay. --yes deletes them.\n"
	"  bucket detach --yes [--json]\n"
	"      Stop tracking the objects in the bucket, so that bucket.url can be unset.\n"
	"      Requires drain mode. No object is deleted.\n"
	"  bucket own --yes [--json]\n"
	"      Allow Packhouse to delete the objects from `import --in-place` once no\n"
	"      image uses them.\n"
	"  bucket put FILE NAME | get NAME FILE | list | delete NAME [--json]\n"
	"      Manage the files below backups/ in the bucket. put replaces an existing\n"
	"      file. FILE may be - for standard input or output.\n"
	"      Exit status of all bucket commands: 0 on success, 1 if there are findings\n"
	"      or the action was refused, 2 if it could not run.\n"
	"  key\n"
	"      Print the public key in cluster.key_file.\n"
	"  key list | rotate\n"
	"      List or rotate the cluster keys of all gateways and storage daemons.\n"
	"  key add GATEWAY\n"
	"      Register the key in cluster.key_file for the gateway named GATEWAY.\n"
	"  key revoke KEY\n"
	"      Revoke a cluster key.\n"
	"  key rotate tokens\n"
	"      Immediately replace the keys that sign bearer tokens.\n"
	"  secrets [status]\n"
	"      Show whether the stored secrets are encrypted.\n"
	"  secrets rotate\n"
	"      Add a new encryption key to cluster.secrets_key_file.\n"
	"  secrets decrypt | encrypt\n"
	"      Store secrets in plain text, or resume encryption.\n"
	"  verify-images CHUNKS\n"
	"      Read a database dump as SQL from standard input and report which of its\n"
	"      images are complete. CHUNKS is a file with the output of\n"
	"      `packhouse-storage list-chunks`. Used by `packhouse backup verify`.\n"
	"  adopt [--take-over]\n"
	"      Confirm a restored or failed-over database and re-enable writes. If a copy\n"
	"      of the registry has used the same bucket, also choose this registry as the\n"
	"      bucket's writer. The command refuses while the other registry is running,\n"
	"      unless you specify --take-over; that registry then rejects pushes.\n";

/* `packhouse` passes the command that the user typed, such as "packhouse bucket". */
static int usage_error(const char *what, const char *word)
{
	const char *typed = getenv("_PACKHOUSE_COMMAND");

	fprintf(stderr, "packhouse-metadb: %s%s; see `%s --help`\n", what, word,
		typed != NULL ? typed : "packhouse-metadb");
	return EXIT_USAGE;
}

/* Options of single subcommands; everything else on the command line is a setting. */
struct options {
	const char *login;
	const char *file;   /* of admin-token and scanner-token */
	bool new_token;	    /* of admin-token */
	const char *name;   /* of scanner-token */
	bool remove;	    /* likewise */
	const char *sample; /* partitions to compare; NULL: all */
	bool json, help;
	bool take_over;	  /* of adopt */
	bool dry_run;	  /* of migrate */
	const char *wait; /* of migrate; NULL: do not wait */
	struct sync_options sync;
	struct nodes_options nodes;
	struct bucket_options bucket;
	const char *operand[2]; /* of key, secrets and verify-images */
};

/* Returns an error message, or NULL if the options are valid. */
static const char *check_sync(const struct sync_options *o)
{
	if (o->status)
		return o->export || o->file != NULL || o->url != NULL || o->removals != NULL ||
				       o->prune
			       ? "sync --status accepts only --org"
			       : NULL;
	if (o->export && (o->file != NULL || o->url != NULL))
		return "sync --export cannot be combined with --file or --url";
	if (o->forges && (o->export || o->file != NULL || o->url != NULL || o->create_users))
		return "sync --forges cannot be combined with --export, --file, --url or "
		       "--create-users";
	if (o->removals != NULL &&
	    (!o->forges || *o->removals == '\0' || strlen(o->removals) > 9 ||
	     strspn(o->removals, "0123456789") != strlen(o->removals)))
		return "--removals requires --forges and the maximum number of removals";
	if (!o->export && !o->forges && (o->file == NULL) == (o->url == NULL))
		return "sync requires exactly one of --file FILE, --url URL and --forges";
	if (o->url != NULL && strncmp(o->url, "http://", 7) != 0 &&
	    strncmp(o->url, "https://", 8) != 0)
		return "--url must be an http or https URL, such as https://HOST/api/v3";
	return NULL;
}

/* Moves options out of the arguments, leaving only settings. Returns an error or NULL. */
static const char *extract_options(struct arena *a, const char *command, int *argc, char **argv,
				   struct options *o)
{
	const struct command_option options[] = {
		{"admin-token admin-password", "login", .value = &o->login},
		{"admin-token scanner-token", "file", .value = &o->file},
		{"admin-token", "new", .is_set = &o->new_token},
		{"adopt", "take-over", .is_set = &o->take_over},
		{"bucket", "json", .is_set = &o->bucket.json},
		{"bucket", "read", .is_set = &o->bucket.read},
		{"bucket", "timeout", .value = &o->bucket.timeout},
		{"bucket", "yes", .is_set = &o->bucket.yes},
		{"check", "sample", .value = &o->sample},
		{"check status", "json", .is_set = &o->json},
		{"migrate", "wait", .value = &o->wait},
		{"migrate", "dry-run", .is_set = &o->dry_run},
		{"nodes", "json", .is_set = &o->nodes.json},
		{"nodes", "dry-run", .is_set = &o->nodes.dry_run},
		{"nodes", "wait", .is_set = &o->nodes.wait},
		{"nodes", "out", .is_set = &o->nodes.out},
		{"scanner-token", "name", .value = &o->name},
		{"scanner-token", "remove", .is_set = &o->remove},
		{"sync", "file", .value = &o->sync.file},
		{"sync", "url", .value = &o->sync.url},
		{"sync", "token-file", .value = &o->sync.token_file},
		{"sync", "removals", .value = &o->sync.removals},
		{"sync", "org", .value = &o->sync.organization},
		{"sync", "dry-run", .is_set = &o->sync.dry_run},
		{"sync", "prune", .is_set = &o->sync.prune},
		{"sync", "export", .is_set = &o->sync.export},
		{"sync", "status", .is_set = &o->sync.status},
		{"sync", "forges", .is_set = &o->sync.forges},
		{"sync", "create-users", .is_set = &o->sync.create_users},
		{command, "help", .is_set = &o->help},
		{0}};
	struct command_syntax syntax = {command, options, .operands = o->operand};
	const char *error;

	if (strcmp(command, "verify-images") == 0)
		syntax.operands_max = 1;
	if (strcmp(command, "nodes") == 0) {
		syntax.operands = o->nodes.word;
		syntax.operands_max = NODES_WORDS_MAX;
	} else if (strcmp(command, "bucket") == 0) {
		syntax.operands = o->bucket.word;
		syntax.operands_max = sizeof(o->bucket.word) / sizeof(*o->bucket.word);
	} else if (strcmp(command, "key") == 0 || strcmp(command, "secrets") == 0) {
		syntax.operands_max = 2;
	}
	error = args_extract_options(a, &syntax, argc, argv);
	o->nodes.words = o->bucket.words = syntax.operand_count;
	if (error == NULL && !o->help && strcmp(command, "bucket") == 0)
		return bucket_command_check(a, &o->bucket);
	return error;
}

/* Returns the number of partitions, 0 if `text` is NULL, or -1 if it is invalid. */
static long parse_sample(const char *text)
{
	char *end;
	long n;

	if (text == NULL)
		return 0;
	n = strtol(text, &end, 10);
	return *text == '\0' || *end != '\0' || n < 1 || n > PARTITIONS ? -1 : n;
}

/* Returns milliseconds, 0 if `text` is NULL, or -1 if it is not a valid duration. */
static int64_t parse_wait(const char *text)
{
	int64_t ms = 0;

	return text == NULL || settings_time(text, &ms) == 0 ? ms : -1;
}

static int migrate(const struct options *o)
{
	const char *url = settings()->database_url;
	const char *role = settings()->database_serving_role;
	int rc = o->wait != NULL ? schema_wait(url, parse_wait(o->wait)) : 0;

	if (rc == 0)
		rc = o->dry_run ? schema_migrate_plan(url, role, stdout)
				: schema_migrate(url, role);
	return rc == 0 && fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run(const char *command, const struct options *o)
{
	if (strcmp(command, "migrate") == 0)
		return migrate(o);
	if (strcmp(command, "serve") == 0)
		return keeper_serve();
	if (strcmp(command, "adopt") == 0)
		return keeper_adopt(o->take_over);
	if (strcmp(command, "status") == 0)
		return keeper_status(o->json);
	if (strcmp(command, "check") == 0)
		return keeper_check(parse_sample(o->sample), o->json);
	if (strcmp(command, "sync") == 0)
		return keeper_sync(&o->sync);
	if (strcmp(command, "nodes") == 0)
		return keeper_nodes(&o->nodes);
	if (strcmp(command, "bucket") == 0)
		return keeper_bucket(&o->bucket);
	if (strcmp(command, "key") == 0)
		return keeper_key(o->operand[0], o->operand[1]);
	if (strcmp(command, "secrets") == 0)
		return keeper_secrets(o->operand[0], o->operand[1]);
	if (strcmp(command, "verify-images") == 0)
		return keeper_verify_images(o->operand[0]);
	if (strcmp(command, "scanner-token") == 0)
		return keeper_scanner_token(o->name, o->file, o->remove);
	if (strcmp(command, "admin-password") == 0)
		return keeper_admin_password(o->login);
	return o->new_token ? keeper_new_token() : keeper_admin_token(o->login, o->file);
}

/* `line` points to the newline before a line of the usage text. */
static bool is_synopsis_of(const char *line, const char *command)
{
	size_t n = strlen(command);

	return strncmp(line, "\n  ", 3) == 0 && strncmp(line + 3, command, n) == 0 &&
	       (line[3 + n] == ' ' || line[3 + n] == '\n');
}

/* The lines of `usage` that describe this command; NULL if there is no such command. */
static const char *command_usage(struct arena *a, const char *command)
{
	const char *start = strchr(usage, '\n'), *end;

	while (start != NULL && !is_synopsis_of(start, command))
		start = strchr(start + 1, '\n');
	if (start == NULL || *command == '\0' || strchr(command, ' ') != NULL)
		return NULL;
	end = start;
	while (is_synopsis_of(end, command) || strncmp(end, "\n   ", 4) == 0)
		end = strchr(end + 1, '\n');
	return arena_memdup(a, start + 1, (size_t)(end - start));
}

/* Returns -1 to continue, or the exit status after the help or a usage error. */
static int parse_command(const char *command, int *argc, char **argv, struct options *o)
{
	struct arena *a = arena_new();
	const char *help = command_usage(a, command), *error;
	int status = -1;

	if (help == NULL)
		status = usage_error(command[0] == '\0'	 ? "no command given"
				     : command[0] == '-' ? "unknown option "
							 : "unknown command ",
				     command);
	else if ((error = extract_options(a, command, argc, argv, o)) != NULL)
		status = usage_error(error, "");
	else if (o->help)
		status = printf("usage of packhouse-metadb %s:\n%s%s\n", command, help,
				"Settings are read from --config FILE and from --key=value "
				"options.") < 0;
	arena_free(a);
	return status;
}

static void check_database_and_bucket(void)
{
	keeper_check_database();
	bucket_check_settings();
}

int main(int argc, char **argv)
{
	const char *command = argc > 1 ? argv[1] : "";
	void (*check)(void) = keeper_check_database;
	struct options options = {0};
	int status;

	process_begin();
	escape_standard_streams();
	if (strncmp(command, "--", 2) == 0) {
		/* --help, --version, --dump, --check */
		settings_load(argc, argv, usage, keeper_check_settings);
		return usage_error("the command must be the first argument", "");
	}
	argc--;
	argv++;
	status = parse_command(command, &argc, argv, &options);
	if (status >= 0)
		return status;
	if (strncmp(command, "admin-", 6) == 0 && options.login == NULL && !options.new_token)
		return usage_error(command, " requires --login NAME");
	if (strcmp(command, "sync") == 0 && check_sync(&options.sync) != NULL)
		return usage_error(check_sync(&options.sync), "");
	if (parse_sample(options.sample) < 0)
		return usage_error("--sample must be a number of partitions, not ",
				   options.sample);
	if (parse_wait(options.wait) < 0)
		return usage_error(
			"--wait must be a duration of at most 30d, such as 10m, not ",
			options.wait);
	if (strcmp(command, "serve") == 0)
		check = keeper_check_settings;
	else if (strcmp(command, "bucket") == 0)
		check = bucket_command_needs_database(&options.bucket)
				? check_database_and_bucket
				: bucket_check_settings;
	else if (options.new_token || strcmp(command, "verify-images") == 0 ||
		 (strcmp(command, "key") == 0 && options.operand[0] == NULL) ||
		 (strcmp(command, "secrets") == 0 && options.operand[0] != NULL &&
		  strcmp(options.operand[0], "rotate") == 0))
		check = NULL; /* which need no database */
	settings_load(argc, argv, usage, check);
	process_log_open("metadb");
	return run(command, &options);
}
