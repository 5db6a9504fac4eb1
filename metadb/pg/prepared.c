/* A short array, searched from the start: that costs nothing compared with a round trip. */
#include "metadb/pg/prepared.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/err.h"

int pg_prepared_number(struct pg_prepared *p, const char *sql, bool *is_new)
{
	*is_new = false;
	for (unsigned i = 0; i < p->count; i++)
		if (strcmp(p->sql[i], sql) == 0)
			return (int)i;
	if (p->count == PG_PREPARED_MAX)
		return -1;
	if (p->count == 0 && getentropy(&p->nonce, sizeof(p->nonce)) != 0)
		fatal("getentropy failed");
	*is_new = true;
	p->sql[p->count] = xstrdup(sql);
	return (int)p->count++;
}

void pg_prepared_confirm(struct pg_prepared *p)
{
	assert(p->confirmed < p->count);
	p->confirmed++;
}

void pg_prepared_drop_unconfirmed(struct pg_prepared *p)
{
	while (p->count > p->confirmed)
		free(p->sql[--p->count]);
}

void pg_prepared_clear(struct pg_prepared *p)
{
	p->confirmed = 0;
	pg_prepared_drop_unconfirmed(p);
}
