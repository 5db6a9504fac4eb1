/*
 * The subcommand scanner-token, with which deployments register their own scanner. It needs no
 * gateway and no administrator's token.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "metadb/core/query.h"
#include "metadb/trust/scanners.h"

constexpr int TOKEN_LINE_MAX = 128;

/* A token that is no longer registered may have been revoked, so it is never reactivated. */
static int await_ensure_token(struct invocation *in, const char *name, const char **token)
{
	struct scanner_caller owner;
	int64_t id;
	int rc = await_scanner_authenticate(in->db, in->arena, *token, &owner);

	if (rc != ERR_NOT_FOUND && (rc < 0 || strcmp(owner.name, name) == 0))
		return rc;
	*token = scanner_token_generate(in->arena);
	return await_scanner_register(in->db, NULL, name, *token, true, &id);
}

static int await_remove(struct metadb *db, const char *name)
{
	int64_t id;
	int rc = await_db_int64(db, DB_READ("SELECT id FROM scanner WHERE name = $1", name),
				&id);

	if (rc == 0)
		rc = await_scanner_delete(db, NULL, id);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Returns "" if the file is missing or empty. */
static const char *read_token(struct arena *a, const char *path)
{
	char line[TOKEN_LINE_MAX] = "";
	FILE *file = path == NULL ? NULL : strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

	if (file != NULL && fgets(line, sizeof(line), file) == NULL)
		line[0] = '\0';
	if (file != NULL && file != stdin)
		fclose(file);
	return arena_memdup(a, line, strcspn(line, " \t\r\n"));
}

int await_scanner_token(struct invocation *in)
{
	const char *name = command_option(in, "--name"), *token;
	bool remove = command_switch(in, "--remove");
	int rc;

	if (name == NULL || !scanner_name_valid(name)) {
		fprintf(stderr,
			"packhouse-metadb: scanner-token requires --name with 1 to %d "
			"lowercase letters, digits, dots, hyphens and underscores. The name "
			"must begin with a letter or digit\n",
			SCANNER_NAME_MAX);
		return EXIT_USAGE;
	}
	token = read_token(in->arena, command_option(in, "--file"));
	rc = remove ? await_remove(in->db, name) : await_ensure_token(in, name, &token);
	if (rc < 0 || rc == SCANNER_TOO_MANY) {
		fprintf(stderr, "packhouse-metadb: scanner-token for %s: %s\n", name,
			rc < 0 ? metadb_error_text(in->db, rc)
			       : "there are too many scanners; remove an unused one");
		return EXIT_FAILURE;
	}
	if (!remove)
		puts(token);
	return EXIT_SUCCESS;
}
