/*
 * The subcommand dump: runs pg_dump so that it cannot disturb the clients of a connection
 * pooler.
 *
 * pg_dump changes search_path and other session settings before it begins its transaction. A
 * transaction pooler would run those statements on arbitrary server connections, and hand these
 * to other clients. This command therefore connects first and begins the transaction, which
 * pins one server connection. It then becomes pg_dump, and a child process relays between
 * pg_dump and that connection. The transaction is never committed, so no setting outlives it.
 *
 * database.direct_url takes the same path, because it may lead to a pooler by mistake.
 */
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "metadb/migrate/relay.h"
#include "metadb/migrate/session.h"
#include "proto/settings/settings.h"

/* pg_dump repeats this transaction mode, and its BEGIN would cause a warning. The name is
 * for backup_running(). */
#define BEGIN_SQL                                            \
	"BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY; " \
	"SET LOCAL client_min_messages = error; SET LOCAL application_name = pg_dump"

/* Unlike the registry's UUID, this differs on a standby and in a restored copy. */
#define IDENTITY_SQL \
	"SELECT concat(extract(epoch FROM pg_postmaster_start_time()), ' ', current_database())"

static void report_failure(struct invocation *in, const char *key, PGconn *pg)
{
	const char *text = PQerrorMessage(pg);

	command_fail(in, EXIT_FAILURE, "cannot use %s: %.*s", key, (int)strcspn(text, "\n"),
		     text);
}

/* Connects, preferably to a writable server. Returns the database's identity, or NULL. */
static const char *open_database(struct invocation *in, struct session *s, const char *key,
				 const char *url)
{
	const char *identity = NULL;
	PGresult *rows;

	if ((url = command_primary_url(in, url)) == NULL)
		return NULL;
	session_try(s, url, true, SESSION_CONNECT_MS);
	if (PQstatus(s->pg) != CONNECTION_OK) {
		session_close(s);
		session_try(s, url, false, SESSION_CONNECT_MS);
	}
	rows = PQstatus(s->pg) == CONNECTION_OK ? PQexec(s->pg, IDENTITY_SQL) : NULL;
	if (PQntuples(rows) == 1)
		identity = arena_strdup(in->arena, PQgetvalue(rows, 0, 0));
	else
		report_failure(in, key, s->pg);
	PQclear(rows);
	return identity;
}

/* Begins the transaction of the dump, or prints an error. */
static bool begin_dump(struct invocation *in, struct session *s)
{
	const char *key = "database.url";
	const char *expected = open_database(in, s, key, settings()->database_url),
		   *found = expected;

	if (expected != NULL && *settings()->database_direct_url != '\0') {
		session_close(s);
		key = "database.direct_url";
		found = open_database(in, s, key, settings()->database_direct_url);
	}
	if (found == NULL)
		return false;
	if (strcmp(found, expected) != 0) {
		command_fail(in, EXIT_FAILURE,
			     "database.direct_url leads to another server or database than "
			     "database.url; set it to the server behind the pooler");
		return false;
	}
	if (PQgssEncInUse(s->pg)) {
		command_fail(in, EXIT_FAILURE,
			     "GSSAPI encryption is not supported; set a database.direct_url "
			     "with TLS and gssencmode=disable");
		return false;
	}
	PQclear(PQexec(s->pg, BEGIN_SQL));
	if (PQtransactionStatus(s->pg) == PQTRANS_INTRANS)
		return true;
	report_failure(in, key, s->pg);
	return false;
}

int keeper_dump(struct invocation *in)
{
	struct session s = {};

	if (begin_dump(in, &s))
		command_fail(in, EXIT_FAILURE, "cannot run %s: %s", in->args.operands[0],
			     err_text(pg_relay_exec(in->arena, s.pg, in->args.operands)));
	session_close(&s);
	return EXIT_FAILURE;
}
