/* One call of name_now() in identity/accounts.sql. */
#include "metadb/accounts/former_names.h"

#include "metadb/core/query.h"

int await_current_name(struct metadb *db, struct arena *a, const char *login,
		       const char *repository, struct current_name *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT login, name FROM name_now($1, $2) WHERE login IS NOT NULL",
			login, repository),
		&row);

	if (rc < 0)
		return rc;
	out->login = row_text(row, "login");
	out->repository = repository != NULL ? row_text(row, "name") : NULL;
	return 0;
}
