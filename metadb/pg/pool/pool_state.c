/* Reports the state of a pool's server. */
#include "metadb/pg/pool/pool_private.h"

constexpr int ERROR_KEPT_MS = 60000;

bool pg_pool_up(const struct pg_pool *p, FILE *why)
{
	if (slots_up(p) > 0 && p->rejections == 0)
		return true;
	if (why != NULL)
		fprintf(why, "PostgreSQL: %s\n", p->why);
	return false;
}

bool pg_pool_unreachable(const struct pg_pool *p)
{
	return p->unreachable || p->unusable_ms != 0;
}

int64_t pg_pool_down_ms(const struct pg_pool *p)
{
	if (p->unusable_ms != 0)
		return clock_now_ms() - p->unusable_ms;
	return slots_up(p) > 0 ? 0 : clock_now_ms() - p->down_ms;
}

const char *pg_pool_error(const struct pg_pool *p)
{
	return p->why;
}

const char *pg_pool_last_error(const struct pg_pool *p)
{
	return p->last_error[0] != '\0' && clock_now_ms() - p->last_error_ms < ERROR_KEPT_MS
		       ? p->last_error
		       : NULL;
}

/* Keeps only printable ASCII: the text goes into JSON, and may be truncated or in any encoding.
 */
void pg_pool_note_error(struct pg_pool *p, const char *why)
{
	snprintf(p->last_error, sizeof(p->last_error), "%s", why);
	for (unsigned char *c = (unsigned char *)p->last_error; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			*c = *c < ' ' ? ' ' : '?';
	p->last_error_ms = clock_now_ms();
}

uint64_t pg_pool_reconnects(const struct pg_pool *p)
{
	return p->reconnects;
}

bool pg_pool_shut_down(const struct pg_pool *p)
{
	return p->shut_down;
}

int64_t pg_pool_answered_ms(const struct pg_pool *p)
{
	return p->answered_ms;
}

bool pg_pool_foreign(const struct pg_pool *p)
{
	return p->foreign;
}
