/*
 * Loads the keeper's cluster key and implements the `key` subcommand, which never prints a
 * secret key.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/commands.h"
#include "metadb/cluster/keys.h"
#include "metadb/credentials/signing_keys.h"
#include "proto/async/task.h"
#include "proto/async/zkeys.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

#define CONFIRM_MS peer_timeout_ms(20000)
constexpr int POLL_MS = 200;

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

/* Loads the public key in cluster.key_file. Returns 0 or an exit status. */
static int load_own_key(const struct invocation *in, struct peer_key *out)
{
	if (settings()->cluster_key_file[0] == '\0')
		return command_fail(
			in, EXIT_FAILURE,
			"cluster.key_file is not set; set it to the key file of a "
			"gateway or keeper (the file is created if it does not exist)");
	if (zkeys_open(settings()->cluster_key_file) < 0)
		return EXIT_FAILURE;
	*out = zkeys_own()->public;
	return 0;
}

int keeper_key_print(struct invocation *in)
{
	char text[PEER_KEY_TEXT];
	struct peer_key own;

	log_open("metadb", LOG_WARN);
	if (load_own_key(in, &own) != 0)
		return EXIT_FAILURE;
	peer_key_print(&own, text);
	puts(text);
	return EXIT_SUCCESS;
}

int await_key_list_command(struct invocation *in)
{
	struct key_row *row = NULL;
	int count = await_key_rows(in->db, in->arena, &row);

	for (int i = 0; i < count; i++)
		printf("%s  %-8s %s  %s%s%s\n", row[i].key, row[i].kind, row[i].since,
		       row[i].name, row[i].note[0] != '\0' ? "  " : "", row[i].note);
	return count < 0 ? count : 0;
}

int await_key_rotate_command(struct invocation *in)
{
	const char *what = in->args.operands[0];
	int rc;

	if (what != NULL && strcmp(what, "tokens") != 0)
		return command_fail(in, EXIT_FAILURE, "expected rotate [tokens], not rotate %s",
				    what);
	rc = what != NULL ? await_signing_keys_replace(in->db) : await_keys_rotate(in->db);
	if (rc < 0)
		return rc;
	if (what != NULL)
		puts("Signing keys replaced. Existing bearer tokens remain valid for two more "
		     "minutes, and clients request new ones automatically.");
	else
		printf("%d keys will be rotated one at a time; `key list` shows when each key "
		       "was registered\n",
		       rc);
	return EXIT_SUCCESS;
}

int await_key_add_command(struct invocation *in)
{
	struct peer_key key;
	int rc;

	if (load_own_key(in, &key) != 0)
		return EXIT_FAILURE;
	rc = await_gateway_key(in->db, &key, in->args.operands[0]);
	if (rc == 0)
		return command_fail(in, EXIT_FAILURE,
				    "this key was revoked; delete cluster.key_file and "
				    "run the command again to generate a new key");
	return rc < 0 ? rc : EXIT_SUCCESS;
}

/*
 * Prevents revoking this keeper's current key, because storage daemons would then reject the
 * keeper.
 */
static int check_keeper_revocation(const struct invocation *in, const struct peer_key *key)
{
	struct peer_key own;

	if (load_own_key(in, &own) != 0)
		return EXIT_FAILURE;
	if (peer_key_same(&own, key))
		return command_fail(in, EXIT_FAILURE,
				    "this keeper still uses the key; give the keeper a new key "
				    "before you revoke this one");
	return 0;
}

static int parse_key_operand(const struct invocation *in, struct peer_key *out)
{
	if (peer_key_parse(in->args.operands[0], out) == 0)
		return 0;
	return command_fail(in, EXIT_FAILURE,
			    "KEY must be a public key of 64 hex digits, as shown by `key "
			    "list` and in the logs");
}

/* Waits until the storage daemons enforce a revocation. Returns an exit status or an error. */
static int await_confirmation(const struct invocation *in)
{
	int64_t deadline = clock_now_ms() + CONFIRM_MS;
	int rc;

	if (settings()->cluster_keeper_keys[0] == '\0')
		return command_fail(in, EXIT_SUCCESS,
				    "warning: cluster.keeper_keys is not set; without cluster "
				    "keys, storage daemons accept every peer");
	do {
		rc = await_keys_in_effect(in->db);
	} while (rc == 0 && clock_now_ms() < deadline && (rc = await_sleep(POLL_MS)) == 0);
	if (rc == 0)
		return command_fail(in, EXIT_FAILURE,
				    "the revocation is saved, but the storage daemons have not "
				    "confirmed it; it takes effect when they reach a running "
				    "keeper. Check `packhouse status`");
	return rc < 0 ? rc : EXIT_SUCCESS;
}

int await_key_revoke_command(struct invocation *in)
{
	char text[PEER_KEY_TEXT];
	struct peer_key key;
	bool keepers;
	int rc;

	if (parse_key_operand(in, &key) != 0)
		return EXIT_FAILURE;
	keepers = is_keeper_key(&key, text);
	if (keepers && check_keeper_revocation(in, &key) != 0)
		return EXIT_FAILURE;
	rc = keepers ? await_keeper_key_revoke(in->db, &key) : await_key_revoke(in->db, &key);
	if (rc == 0)
		return command_fail(in, EXIT_FAILURE,
				    "no gateway or storage daemon has this key; `key "
				    "list` shows the registered keys");
	if (rc < 0)
		return rc;
	if (!keepers)
		return await_confirmation(in);
	/* The running keeper may have the revoked key, and then cannot confirm anything. */
	puts("each storage daemon will reject the old keeper key once it has reached a keeper");
	return EXIT_SUCCESS;
}

int await_key_revoke_host_command(struct invocation *in)
{
	int rc = await_host_keys_revoke(in->db, in->args.operands[0]);

	if (rc == ERR_NOT_FOUND)
		return command_fail(
			in, EXIT_FAILURE,
			"there is no host %s, so nothing was revoked; `nodes --json` "
			"and `key list` show the hosts",
			in->args.operands[0]);
	if (rc < 0)
		return rc;
	printf("cluster keys of %s revoked: %d; enrollment is closed\n", in->args.operands[0],
	       rc);
	return await_confirmation(in);
}

int await_key_enrollment_command(struct invocation *in)
{
	const char *action = in->args.operands[0];
	int rc;

	if (action == NULL)
		rc = await_enrollment(in->db);
	else if (strcmp(action, "open") == 0 || strcmp(action, "close") == 0)
		rc = await_enrollment_set(in->db, strcmp(action, "open") == 0);
	else
		return command_fail(in, EXIT_FAILURE, "expected open or close, not %s", action);
	if (rc < 0)
		return rc;
	puts(rc ? "open" : "closed");
	return EXIT_SUCCESS;
}

int await_key_allow_command(struct invocation *in)
{
	struct peer_key key;
	int rc;

	if (parse_key_operand(in, &key) != 0)
		return EXIT_FAILURE;
	rc = await_daemon_key_allow(in->db, &key);
	if (rc == 0)
		return command_fail(in, EXIT_FAILURE,
				    "this key was revoked or belongs to a gateway; delete the "
				    "file `key` in the daemon's storage.dir, and restart the "
				    "daemon");
	return rc < 0 ? rc : EXIT_SUCCESS;
}
