/*
 * The subcommand secrets. No key is ever printed, only key IDs.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "metadb/accounts/accounts.h"
#include "metadb/cli/commands.h"
#include "metadb/credentials/signing_keys.h"
#include "metadb/secrets/reencrypt.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

struct secrets_command {
	struct metadb *db;
	struct arena *arena;
	struct keyring ring;
	const char *file_error;
	int problems;
};

static void load_keys(const struct invocation *in, struct secrets_command *c)
{
	*c = (struct secrets_command){.db = in->db, .arena = in->arena};
	c->file_error = secrets_load_keys(c->arena, &c->ring);
}

/* Appending keeps the file's owner and mode, and cannot lose an older key. */
static int append_key(struct secrets_command *c, const char *path)
{
	int fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
	const char *line;
	char last = '\n';
	struct stat st;
	int rc = 0;

	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) < 0 || (st.st_size > 0 && pread(fd, &last, 1, st.st_size - 1) < 0))
		rc = -errno;
	else if (st.st_size > 0 && c->file_error != NULL)
		rc = ERR_SYNTAX;
	line = arena_printf(c->arena, "%s%s\n", last == '\n' ? "" : "\n",
			    secret_key_generate(c->arena));
	errno = ENOSPC; /* for a short write */
	if (rc == 0 &&
	    (write(fd, line, strlen(line)) != (ssize_t)strlen(line) || fsync(fd) < 0)) {
		rc = -errno;
		if (ftruncate(fd, st.st_size) < 0)
			rc = -errno;
	}
	close(fd);
	return rc;
}

int keeper_secrets_rotate(struct invocation *in)
{
	const char *path = settings()->cluster_secrets_key_file;
	struct secrets_command c;
	int rc;

	log_open("metadb", LOG_WARN);
	load_keys(in, &c);
	rc = *path == '\0' ? ERR_SYNTAX : append_key(&c, path);
	if (rc == 0)
		rc = file_sync(path);
	if (rc == 0 && (c.file_error = secrets_load_keys(c.arena, &c.ring)) != NULL)
		rc = ERR_SYNTAX;
	if (rc == ERR_SYNTAX)
		return command_fail(in, EXIT_FAILURE, "%s", c.file_error);
	if (rc < 0)
		return command_fail(in, EXIT_FAILURE, "cannot write %s: %s", path,
				    err_text(rc));
	printf("Added key %s to %s. It becomes active once every gateway and keeper has this "
	       "file.\n",
	       c.ring.key[c.ring.count - 1].id, path);
	return EXIT_SUCCESS;
}

static void print_processes(struct secrets_command *c, const struct secrets_state *s)
{
	const char *newest = c->ring.count > 0 ? c->ring.key[c->ring.count - 1].id : "";
	bool waiting = !s->paused && *newest != '\0' && strcmp(newest, s->key_id) != 0;

	if (waiting)
		printf("note: key %s is not active yet: every gateway and keeper must have "
		       "had the key for a minute\n",
		       newest);
	for (int i = 0; i < s->process_count; i++) {
		const struct secrets_process *p = &s->processes[i];

		if (*s->key_id != '\0' && !p->has_active_key) {
			printf("problem: %s lacks the active encryption key\n", p->name);
			c->problems++;
		} else if (waiting && strcmp(p->newest_key_id, newest) != 0) {
			printf("note: %s does not have key %s yet\n", p->name, newest);
		}
	}
}

static int await_print_rows(struct secrets_command *c, bool active)
{
	struct secrets_scan scan;
	int rc = await_secrets_scan(c->db, SECRETS_COUNT, &scan);

	if (rc == -ENOKEY) {
		printf("problem: the active encryption key is missing here: %s\n",
		       c->file_error != NULL
			       ? c->file_error
			       : "cluster.secrets_key_file contains only other keys");
		c->problems++;
		return 0;
	}
	if (rc < 0)
		return rc;
	if (scan.pending > 0)
		printf(active ? "note: secrets that are not re-encrypted yet: %lld\n"
			      : "note: secrets that are still encrypted: %lld\n",
		       (long long)scan.pending);
	for (int i = 0; i < scan.unreadable && i < SECRETS_LISTED_MAX; i++) {
		const char *what = scan.listed[i], *remedy = "enter the secret again";
		struct account user;

		if (scan.accounts[i] != 0 &&
		    await_account_by_id(c->db, c->arena, scan.accounts[i], &user) == 0) {
			what = arena_printf(c->arena, "two-factor secret of %s", user.login);
			remedy = arena_printf(c->arena,
					      "run `packhouse user reset-two-factor %s`",
					      user.login);
		}
		printf("problem: cannot decrypt the %s: restore its key, or %s\n", what,
		       remedy);
	}
	if (scan.unreadable > SECRETS_LISTED_MAX)
		printf("problem: cannot decrypt %lld more secrets\n",
		       (long long)scan.unreadable - SECRETS_LISTED_MAX);
	c->problems += scan.unreadable > 0;
	return 0;
}

static int await_print_status(struct secrets_command *c)
{
	struct secrets_state s;
	int rc = await_secrets_state(c->db, c->arena, &s);

	if (rc < 0)
		return rc;
	if (*s.key_id != '\0')
		printf("Secrets are encrypted with key %s.\n", s.key_id);
	else
		puts("Secrets are not encrypted.");
	for (size_t i = 0; i < c->ring.count; i++)
		printf("Key %zu in %s: %s\n", i + 1, settings()->cluster_secrets_key_file,
		       c->ring.key[i].id);
	if (s.paused)
		puts("note: encryption of secrets is paused; to resume it "
		     "without downgrading, run `secrets encrypt`");
	else if (*s.key_id == '\0' && c->file_error != NULL)
		printf("note: there is no key to encrypt secrets with: %s\n", c->file_error);
	if (c->ring.bad_line != 0) {
		printf("problem: %s\n", c->file_error);
		c->problems++;
	}
	print_processes(c, &s);
	return await_print_rows(c, *s.key_id != '\0');
}

int await_secrets_status(struct invocation *in)
{
	struct secrets_command c;
	int rc;

	load_keys(in, &c);
	rc = await_print_status(&c);
	return rc < 0 ? rc : c.problems > 0;
}

int await_secrets_decrypt(struct invocation *in)
{
	struct secrets_scan scan;
	int rc = await_secrets_pause(in->db);

	if (rc == 0)
		rc = await_signing_key_rotate(in->db);
	if (rc >= 0)
		rc = await_secrets_scan(in->db, SECRETS_DECRYPT, &scan);
	return rc < 0 ? rc : await_secrets_status(in);
}

int await_secrets_encrypt(struct invocation *in)
{
	int rc = await_secrets_resume(in->db);

	return rc < 0 ? rc : await_secrets_status(in);
}
