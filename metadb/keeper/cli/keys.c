/*
 * Loads the keeper's cluster key and implements the `key` subcommand, which never prints a
 * secret key.
 */
#include "metadb/keeper/cli/keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/keys.h"
#include "metadb/credentials/signing_keys.h"
#include "proto/async/task.h"
#include "proto/async/zkeys.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

static bool is_keeper_key(const struct peer_key *key, char text[PEER_KEY_TEXT])
{
	peer_key_print(key, text);
	return strstr(settings()->cluster_keeper_keys, text) != NULL;
}

/* Storage daemons reject a keeper whose key is not in cluster.keeper_keys. */
static bool check_own_key_listed(const struct peer_key *own)
{
	char text[PEER_KEY_TEXT];

	if (is_keeper_key(own, text))
		return true;
	log_error("this keeper's public key is missing from cluster.keeper_keys; add it, then "
		  "restart the storage daemons one at a time",
		  "key=%s", text);
	return false;
}

int keeper_identify(bool *keyed)
{
	int rc = 0;

	*keyed = settings()->cluster_keeper_keys[0] != '\0';
	if (settings()->cluster_key_file[0] != '\0')
		rc = zkeys_open(settings()->cluster_key_file);
	if (rc < 0 || !*keyed)
		return rc;
	if (zkeys_own() == NULL) { /* only `serve` checks this in advance */
		log_error("cluster.keeper_keys is set, so cluster.key_file must be set to this "
			  "keeper's key file",
			  NULL);
		return ERR_DENIED;
	}
	return check_own_key_listed(&zkeys_own()->public) ? 0 : ERR_DENIED;
}

struct key_command {
	const char *word;
	const char *name; /* of a gateway */
	struct peer_key key;
	bool keepers; /* the key to revoke is a keeper key */
	bool tokens;  /* rotate the token signing keys, not the cluster keys */
	struct metadb *db;
	bool ended;
	int rc;
};

static int await_list(struct metadb *db)
{
	struct arena *a = arena_new();
	struct key_row *row = NULL;
	int count = await_key_rows(db, a, &row);

	for (int i = 0; i < count; i++)
		printf("%s  %-8s %s  %s%s%s\n", row[i].key, row[i].kind, row[i].since,
		       row[i].name, row[i].note[0] != '\0' ? "  " : "", row[i].note);
	arena_free(a);
	return count < 0 ? count : 0;
}

static void TASK_ENTRY command_main(void *arg)
{
	struct key_command *c = arg;

	if (strcmp(c->word, "list") == 0)
		c->rc = await_list(c->db);
	else if (strcmp(c->word, "rotate") == 0)
		c->rc = c->tokens ? await_signing_keys_replace(c->db)
				  : await_keys_rotate(c->db);
	else if (strcmp(c->word, "add") == 0)
		c->rc = await_gateway_key(c->db, &c->key, c->name);
	else if (c->keepers)
		c->rc = await_keeper_key_revoke(c->db, &c->key);
	else
		c->rc = await_key_revoke(c->db, &c->key);
	c->ended = true;
}

static int run_with_database(struct key_command *c)
{
	struct metadb_options options;
	struct loop *loop;

	metadb_options_load_command(&options, "packhouse-metadb key");
	loop = loop_new();
	c->db = metadb_open(loop, &options);
	if (task_spawn(loop, "key", NULL, command_main, c) == NULL)
		fatal("cannot start a task");
	while (!c->ended)
		loop_turn(loop, 1000);
	metadb_close(c->db);
	loop_free(loop);
	return c->rc;
}

static int print_error(const char *what)
{
	fprintf(stderr, "packhouse-metadb: key: %s\n", what);
	return EXIT_FAILURE;
}

/* Loads the public key in cluster.key_file. */
static int load_own_key(struct peer_key *out)
{
	if (settings()->cluster_key_file[0] == '\0')
		return print_error(
			"cluster.key_file is not set; set it to the key file of a "
			"gateway or keeper (the file is created if it does not exist)");
	if (zkeys_open(settings()->cluster_key_file) < 0)
		return EXIT_FAILURE;
	*out = zkeys_own()->public;
	return 0;
}

static int print_own_key(void)
{
	char text[PEER_KEY_TEXT];
	struct peer_key own;

	if (load_own_key(&own) != 0)
		return EXIT_FAILURE;
	peer_key_print(&own, text);
	puts(text);
	return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/*
 * Prevents revoking this keeper's current key, because storage daemons would then reject the
 * keeper.
 */
static int check_keeper_revocation(struct key_command *c)
{
	char text[PEER_KEY_TEXT];
	struct peer_key own;

	c->keepers = is_keeper_key(&c->key, text);
	if (!c->keepers)
		return 0;
	if (load_own_key(&own) != 0)
		return EXIT_FAILURE;
	return peer_key_same(&own, &c->key)
		       ? print_error(
				 "this keeper still uses the key; give the keeper a new key "
				 "before you revoke this one")
		       : 0;
}

static int parse_arguments(struct key_command *c, const char *what)
{
	bool rotate = strcmp(c->word, "rotate") == 0;

	c->tokens = rotate && what != NULL && strcmp(what, "tokens") == 0;
	if (c->tokens || (what == NULL && (rotate || strcmp(c->word, "list") == 0)))
		return 0;
	if (strcmp(c->word, "add") == 0 && what != NULL) {
		c->name = what;
		return load_own_key(&c->key);
	}
	if (strcmp(c->word, "revoke") != 0)
		return print_error(
			"expected list, rotate [tokens], add GATEWAY or revoke KEY; without "
			"arguments, `key` prints the public key in cluster.key_file");
	if (what == NULL || peer_key_parse(what, &c->key) < 0)
		return print_error("revoke requires a public key of 64 hex digits, as shown by "
				   "`key list`");
	return check_keeper_revocation(c);
}

int keeper_key(const char *word, const char *what)
{
	struct key_command c = {.word = word};
	int rc;

	log_open("metadb", LOG_WARN);
	if (word == NULL)
		return print_own_key();
	if (parse_arguments(&c, what) != 0)
		return EXIT_FAILURE;
	rc = run_with_database(&c);
	if (rc < 0)
		return print_error(err_text(rc));
	if (c.tokens)
		puts("Signing keys replaced. Existing bearer tokens remain valid for two more "
		     "minutes, and clients request new ones automatically.");
	else if (strcmp(word, "rotate") == 0)
		printf("%d keys will be rotated one at a time; `key list` shows when each key "
		       "was registered\n",
		       rc);
	else if (rc == 0 && strcmp(word, "list") != 0)
		return print_error(
			c.name != NULL ? "this key was revoked; delete cluster.key_file and "
					 "run the command again to generate a new key"
				       : "no gateway or storage daemon has this key; `key "
					 "list` shows the registered keys");
	return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
