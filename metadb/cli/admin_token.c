/*
 * The subcommands admin-token and admin-password: make the account if necessary, then a token,
 * or a text with which somebody chooses the account's password at /setup#TEXT. Only that is
 * printed on stdout. A token may also come out of a file: who keeps it there first loses none,
 * wherever he is interrupted.
 *
 * reset-two-factor completes the recovery of an account.
 */
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/accounts/accounts.h"
#include "metadb/cli/commands.h"
#include "metadb/credentials/sign_in.h"
#include "metadb/credentials/sign_in_policy.h"
#include "metadb/credentials/token_text.h"
#include "metadb/credentials/tokens.h"
#include "metadb/credentials/two_factor.h"
#include "proto/base/log.h"
#include "proto/base/plain_text.h"
#include "proto/model/access.h"
#include "proto/model/name.h"

constexpr int RANDOM_BYTES = 32;
constexpr int TOKEN_FILE_MAX = 4096;

struct job {
	struct invocation *in;
	const char *login;
	bool password;			 /* a text to choose it with, not a token */
	bool admit;			 /* `text` is the token; otherwise it gets a new one */
	char text[2 * RANDOM_BYTES + 1]; /* longer than a token */
};

static int await_password_text(struct job *e, int64_t account_id)
{
	unsigned char random[RANDOM_BYTES], hash[TOKEN_HASH_BYTES];
	int rc = 0;

	if (command_switch(e->in, "--emergency"))
		rc = await_emergency_account_add(e->in->db, e->login);
	if (rc == 0)
		rc = await_password_allowed(e->in->db, account_id);
	if (rc <= 0)
		return rc < 0 ? rc : ERR_DENIED;
	if (RAND_bytes(random, sizeof(random)) != 1)
		fatal("cannot generate random bytes for a password link");
	for (size_t i = 0; i < sizeof(random); i++)
		snprintf(e->text + 2 * i, 3, "%02x", random[i]);
	OPENSSL_cleanse(random, sizeof(random));
	token_hash(e->text, strlen(e->text), hash);
	return await_password_setup_make(e->in->db, NULL, account_id, hash,
					 PASSWORD_SETUP_LIFE_MS);
}

static int await_job(struct job *e)
{
	struct token_new wanted = {
		.kind = TOKEN_PERSONAL,
		.scopes = SCOPE_SITE_ADMIN,
		.note = "Site admin token (created on the server)",
	};
	struct account account;
	int64_t id;
	int rc;

	rc = await_site_admin_ensure(e->in->db, e->in->arena, e->login, &account);
	if (rc < 0)
		return rc;
	if (e->password)
		return await_password_text(e, account.id);
	wanted.account_id = account.id;
	if (e->admit)
		return await_token_admit(e->in->db, NULL, &wanted, e->text);
	return await_token_create(e->in->db, NULL, &wanted, e->text, &id);
}

static int complain(const struct job *e, int rc)
{
	const char *why = metadb_error_text(e->in->db, rc);

	if (rc == ERR_CONFLICT)
		why = e->admit ? "the name belongs to an organization, or the token belongs to "
				 "another account"
			       : "the name belongs to an organization";
	if (rc == ERR_DENIED)
		why = "the token in the file was revoked; replace it with the output of "
		      "`packhouse-metadb admin-token --new`";
	if (rc == ERR_DENIED && e->password)
		why = "password sign-in is turned off; add --emergency to exempt this account";
	if (rc == ERR_NOT_FOUND)
		why = "the account is suspended";
	fprintf(stderr, "packhouse-metadb: %s for %s: %s\n", e->in->name, e->login, why);
	return EXIT_FAILURE;
}

static int await_run(struct job *e)
{
	const char *login = command_option(e->in, "--login");
	int rc;

	if (login == NULL)
		return command_usage_error("%s requires --login NAME", e->in->name);
	e->login = login_fold(e->in->arena, login, strlen(login));
	if (!login_valid(e->login, strlen(e->login)) || login_reserved(e->login)) {
		fprintf(stderr,
			"packhouse-metadb: --login %s: a username must have 1 to %d characters "
			"(a-z, 0-9 and single hyphens between them) and must not be a reserved "
			"name\n",
			login, LOGIN_MAX);
		return EXIT_USAGE;
	}
	rc = await_job(e);
	if (rc < 0)
		return complain(e, rc);
	if (!e->admit)
		puts(e->text);
	return EXIT_SUCCESS;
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

int await_admin_token(struct invocation *in)
{
	const char *file = command_option(in, "--file");
	struct job e = {.in = in, .admit = file != NULL};

	return file != NULL && !read_token(file, e.text) ? EXIT_USAGE : await_run(&e);
}

int keeper_new_token(struct invocation *)
{
	char text[TOKEN_TEXT_LEN + 1];

	token_make(text);
	puts(text);
	return EXIT_SUCCESS;
}

int await_admin_password(struct invocation *in)
{
	return await_run(&(struct job){.in = in, .password = true});
}

int await_reset_two_factor(struct invocation *in)
{
	const char *login = command_option(in, "--login");
	struct account user;
	int rc;

	if (login == NULL)
		return command_usage_error("%s requires --login NAME", in->name);
	login = login_fold(in->arena, login, strlen(login));
	rc = await_account_by_login(in->db, in->arena, login, &user);
	if (rc == 0)
		rc = await_two_factor_remove(in->db, NULL, user.id);
	if (rc < 0) {
		fprintf(stderr, "packhouse-metadb: %s for %s: %s\n", in->name, login,
			rc == ERR_NOT_FOUND ? "no user of this name has two-factor sign-in"
					    : metadb_error_text(in->db, rc));
		return EXIT_FAILURE;
	}
	printf("reset two-factor sign-in for %s\n", login);
	return EXIT_SUCCESS;
}
