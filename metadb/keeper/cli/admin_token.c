/*
 * The subcommands admin-token and admin-password: make the account if necessary, then a token,
 * or a text with which somebody chooses the account's password at /setup#TEXT. Only that is
 * printed on stdout. A token may also come out of a file: who keeps it there first loses none,
 * wherever he is interrupted.
 */
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/accounts/accounts.h"
#include "metadb/credentials/sign_in.h"
#include "metadb/credentials/token_text.h"
#include "metadb/credentials/tokens.h"
#include "metadb/keeper/cli/commands.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/plain_text.h"
#include "proto/model/access.h"
#include "proto/model/name.h"

#define RANDOM_BYTES   32
#define TOKEN_FILE_MAX 4096

struct job {
	struct metadb *db;
	const char *login;
	bool password;			 /* a text to choose it with, not a token */
	bool admit;			 /* `text` is the token; otherwise it gets a new one */
	char text[2 * RANDOM_BYTES + 1]; /* longer than a token */
	bool ended;
	int rc;
};

static int await_password_text(struct job *e, int64_t account_id)
{
	unsigned char random[RANDOM_BYTES], hash[TOKEN_HASH_BYTES];

	if (RAND_bytes(random, sizeof(random)) != 1)
		fatal("cannot generate random bytes for a password link");
	for (size_t i = 0; i < sizeof(random); i++)
		snprintf(e->text + 2 * i, 3, "%02x", random[i]);
	OPENSSL_cleanse(random, sizeof(random));
	token_hash(e->text, strlen(e->text), hash);
	return await_password_setup_make(e->db, NULL, account_id, hash, PASSWORD_SETUP_LIFE_MS);
}

static int await_job(struct job *e, struct arena *a)
{
	struct token_new wanted = {
		.kind = TOKEN_PERSONAL,
		.scopes = SCOPE_SITE_ADMIN,
		.note = "Site admin token (created on the server)",
	};
	struct account account;
	int64_t id;
	int rc;

	rc = await_site_admin_ensure(e->db, a, e->login, &account);
	if (rc < 0)
		return rc;
	if (e->password)
		return await_password_text(e, account.id);
	wanted.account_id = account.id;
	if (e->admit)
		return await_token_admit(e->db, NULL, &wanted, e->text);
	return await_token_create(e->db, NULL, &wanted, e->text, &id);
}

static void TASK_ENTRY job_main(void *arg)
{
	struct job *e = arg;
	struct arena *a = arena_new();

	e->rc = await_job(e, a);
	arena_free(a);
	e->ended = true;
}

static int complain(const struct job *e)
{
	const char *why = err_text(e->rc);

	if (e->rc == ERR_CONFLICT)
		why = e->admit ? "the name belongs to an organization, or the token belongs to "
				 "another account"
			       : "the name belongs to an organization";
	if (e->rc == ERR_DENIED)
		why = "the token in the file was revoked; replace it with the output of "
		      "`packhouse-metadb admin-token --new`";
	if (e->rc == ERR_NOT_FOUND)
		why = "the account is suspended";
	fprintf(stderr, "packhouse-metadb: %s for %s: %s\n",
		e->password ? "admin-password" : "admin-token", e->login, why);
	return EXIT_FAILURE;
}

static int say(const struct job *e)
{
	if (e->rc < 0)
		return complain(e);
	if (e->admit)
		return EXIT_SUCCESS;
	return puts(e->text) < 0 || fflush(stdout) != 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

static int run(struct job e, const char *login)
{
	struct arena *a = arena_new();
	struct metadb_options options;
	struct loop *loop;
	int status;

	e.login = login_fold(a, login, strlen(login));
	if (!login_valid(e.login, strlen(e.login)) || login_reserved(e.login)) {
		fprintf(stderr,
			"packhouse-metadb: --login %s: a username must have 1 to %d characters "
			"(a-z, 0-9 and single hyphens between them) and must not be a reserved "
			"name\n",
			login, LOGIN_MAX);
		arena_free(a);
		return 2;
	}
	log_open("metadb", LOG_WARN);
	metadb_options_load_command(&options, "packhouse-metadb admin-token");
	loop = loop_new();
	e.db = metadb_open(loop, &options);
	if (task_spawn(loop, "admin-token", NULL, job_main, &e) == NULL)
		fatal("cannot start a task");
	while (!e.ended)
		loop_turn(loop, 1000);
	metadb_close(e.db);
	loop_free(loop);
	status = say(&e);
	arena_free(a);
	return status;
}

/* The file holds only the token, and any white space that editors and shells add. */
static bool read_token(const char *path, char text[TOKEN_TEXT_LEN + 1])
{
	struct arena *a = arena_new();
	struct slice file;
	const char *why;
	bool found = plain_text_file(a, path, TOKEN_FILE_MAX, &file, &why) == 0;

	if (found) {
		const char *token = file.data + strspn(file.data, " \t\n");
		size_t len = strcspn(token, " \t\n");

		why = "the file contains no token; generate one with `packhouse-metadb "
		      "admin-token --new`";
		found = token_shaped(token, len) &&
			token[len + strspn(token + len, " \t\n")] == '\0';
		snprintf(text, TOKEN_TEXT_LEN + 1, "%.*s", (int)len, token);
		explicit_bzero((char *)file.data, file.len);
	}
	if (!found)
		fprintf(stderr, "packhouse-metadb: --file %s: %s\n", path, why);
	arena_free(a);
	return found;
}

int keeper_admin_token(const char *login, const char *file)
{
	struct job e = {.admit = file != NULL};

	return file != NULL && !read_token(file, e.text) ? 2 : run(e, login);
}

int keeper_new_token(void)
{
	char text[TOKEN_TEXT_LEN + 1];

	token_make(text);
	return puts(text) < 0 || fflush(stdout) != 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

int keeper_admin_password(const char *login)
{
	return run((struct job){.password = true}, login);
}
