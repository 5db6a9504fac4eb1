/*
 * Loads the key file, and encrypts and decrypts single values. The active key is looked up for
 * each write, because secrets are rarely written.
 */
#include "metadb/secrets/secrets.h"

#include "metadb/core/query.h"
#include "proto/base/plain_text.h"
#include "proto/settings/settings.h"

constexpr size_t KEY_FILE_MAX = 64 * 1024; /* about 1,000 keys */

const char *secrets_load_keys(struct arena *a, struct keyring *out)
{
	const char *path = settings()->cluster_secrets_key_file;
	const char *why;
	struct slice text;

	*out = (struct keyring){};
	if (*path == '\0')
		return "cluster.secrets_key_file is not set";
	if (plain_text_file(a, path, KEY_FILE_MAX, &text, &why) < 0)
		return arena_printf(a, "%s: %s", path, why);
	if (keyring_parse(a, text.data, out) < 0)
		return arena_printf(a, "%s, line %zu: expected a key of 64 hex digits", path,
				    out->bad_line);
	return out->count == 0 ? arena_printf(a, "%s contains no key", path) : NULL;
}

int await_secrets_active_key(struct metadb *db, struct arena *a, const struct keyring *ring,
			     const struct secret_key **out)
{
	const char *id;
	int rc = await_db_text(db, a, DB_READ("SELECT key_id FROM secret_state"), &id);

	if (rc < 0)
		return rc;
	*out = keyring_find(ring, id);
	return *out == NULL && *id != '\0' ? -ENOKEY : 0;
}

int await_secret_encrypt(struct metadb *db, struct arena *a, const char *purpose,
			 const char **value)
{
	const struct secret_key *key;
	struct keyring ring;
	int rc;

	if (*value == NULL || **value == '\0')
		return 0;
	secrets_load_keys(a, &ring);
	rc = await_secrets_active_key(db, a, &ring, &key);
	if (rc == 0)
		*value = secret_encode(a, key, purpose, *value);
	return rc;
}

int secret_decrypt(struct arena *a, const char *purpose, const char **value)
{
	struct keyring ring;

	secrets_load_keys(a, &ring);
	return secret_decode(a, &ring, purpose, *value, value);
}

static void read_state(void *out, struct pg_rows *r, int row)
{
	*(struct secrets_state *)out = (struct secrets_state){.key_id = pg_text(r, row, 0),
							      .paused = pg_bool(r, row, 1)};
}

static void read_process(void *out, struct pg_rows *r, int row)
{
	*(struct secrets_process *)out = (struct secrets_process){
		.name = pg_text(r, row, 0),
		.has_active_key = pg_bool(r, row, 1),
		.newest_key_id = pg_text(r, row, 2),
	};
}

int await_secrets_state(struct metadb *db, struct arena *a, struct secrets_state *out)
{
	int rc = await_db_row(db, a, DB_READ("SELECT key_id, paused FROM secret_state"),
			      read_state, out);

	if (rc < 0)
		return rc;
	out->processes = await_db_rows(
		db, a,
		DB_READ("SELECT concat_ws(' at ', name, host(address)), "
			"$1 = ANY (key_ids), key_ids[1] FROM secret_processes() ORDER BY 1",
			out->key_id),
		read_process, sizeof(*out->processes), &out->process_count);
	return out->process_count < 0 ? out->process_count : 0;
}

int await_secrets_pause(struct metadb *db)
{
	return await_db_exec(db, DB_WRITE("SELECT secret_state_set('', true)"));
}

int await_secrets_resume(struct metadb *db)
{
	return await_db_exec(
		db,
		DB_WRITE("SELECT secret_state_set('', false) FROM secret_state WHERE paused"));
}
