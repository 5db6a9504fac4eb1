/*
 * The prepared statements of a connection: the server parses and plans each of them once.
 *
 * A statement is prepared in the pipeline that first uses it, and counts as prepared when the
 * server has confirmed that: after an error the server skips the rest of a pipeline, including
 * its PREPAREs. Loop thread only.
 */
#pragma once

/* Further statements are sent without a name. The programs have fewer. */
#define PG_PREPARED_MAX 256

struct pg_prepared {
	/* A random part of all names, so that no two texts get the same name in a pooled
	 * session. */
	unsigned long long nonce;
	char *sql[PG_PREPARED_MAX]; /* the index completes the name */
	unsigned confirmed;	    /* the first ones: the server has confirmed them */
	unsigned count;		    /* those, and the ones in the running pipeline */
};

/*
 * The statement's number; −1: there is no room. *is_new: it must be prepared now. Compares the
 * text.
 */
int pg_prepared_number(struct pg_prepared *p, const char *sql, bool *is_new);
/* The server has confirmed the next PREPARE. */
void pg_prepared_confirm(struct pg_prepared *p);
/* The pipeline is over: forget the statements that were not confirmed. */
void pg_prepared_drop_unconfirmed(struct pg_prepared *p);
/* Forgets all statements. Their names are not used again. */
void pg_prepared_clear(struct pg_prepared *p);
