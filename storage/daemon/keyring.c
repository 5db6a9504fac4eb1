/*
 * Authorizes peers by their keys, and rotates the daemon's own key. ZeroMQ checks only new
 * connections, and a revoked client may still be connected, so the server checks the sender of
 * every message. The committer thread writes the key list and the key files. After a rotation
 * the daemon starts a new incarnation, which is how its peers notice the change.
 */
#include "storage/daemon/keyring.h"

#include <stdlib.h>
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/async/zkeys.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "storage/chunkstore/state_files.h"

constexpr int KEEPER_KEYS_MAX = 64;
/*
 * After a rotation: the polling interval, the time for in-flight requests to finish, and the
 * attempts to listen again before an error is logged.
 */
constexpr int TICK_MS = 10;
constexpr int DRAIN_MS = 3000;
constexpr int TRIES_MAX = 500;

struct keyring {
	struct server *server;
	struct peer_key keeper[KEEPER_KEYS_MAX];
	unsigned keepers;
	struct peer_list list; /* points into `held` */
	unsigned char *held;
	struct commit commit;
	struct peer_list saving; /* a private copy; number 0: no save in progress */
};

static void run_save(struct commit *c, struct chunkstore *store)
{
	struct keyring *k = (struct keyring *)((char *)c - offsetof(struct keyring, commit));
	int rc = key_list_save(store, &k->saving);

	if (rc < 0)
		log_error("cannot save the list of cluster keys; after a restart, the daemon "
			  "will use an older list until a keeper sends the current one",
			  "err=\"%s\"", err_text(rc));
}

static unsigned char *copy_entries(const struct peer_list *list)
{
	size_t len = (size_t)list->count * PEER_ENTRY_BYTES;
	unsigned char *copy = xmalloc(len + 1);

	if (len > 0)
		memcpy(copy, list->packed, len);
	return copy;
}

static void save_list(struct keyring *k);

static void on_saved(struct commit *c)
{
	struct keyring *k = (struct keyring *)((char *)c - offsetof(struct keyring, commit));
	int64_t saved = k->saving.number;

	free((void *)(uintptr_t)k->saving.packed);
	k->saving.number = 0;
	if (k->list.number != saved && !k->server->draining)
		save_list(k);
}

static void save_list(struct keyring *k)
{
	k->saving = k->list;
	k->saving.packed = copy_entries(&k->list);
	k->commit = (struct commit){.run = run_save, .done = on_saved};
	committer_submit(k->server->committer, &k->commit);
}

void keyring_install_list(struct keyring *k, const struct peer_list *list)
{
	unsigned char *copy;

	if (list->number <= k->list.number)
		return;
	copy = copy_entries(list);
	free(k->held);
	k->held = copy;
	k->list = *list;
	k->list.packed = copy;
	log_info("received a new list of cluster keys", "keys=%u number=%lld", list->count,
		 (long long)list->number);
	if (k->saving.number == 0 && !k->server->draining)
		save_list(k);
}

int64_t keyring_number(const struct keyring *k)
{
	return k->list.number;
}

enum peer_kind keyring_kind(const struct keyring *k, const struct peer_key *key)
{
	for (unsigned i = 0; i < k->keepers; i++)
		if (peer_key_same(&k->keeper[i], key) && !peer_list_revoked(&k->list, key))
			return PEER_KEEPER;
	return peer_list_kind(&k->list, key);
}

/* Skips revoked keys, because the holder of one could be listening at a keeper's address. */
const struct peer_key *keyring_keeper(const struct keyring *k, unsigned attempt)
{
	for (unsigned i = 0; i < k->keepers; i++) {
		const struct peer_key *key = &k->keeper[(attempt + i) % k->keepers];

		if (!peer_list_revoked(&k->list, key))
			return key;
	}
	return &k->keeper[attempt % k->keepers];
}

unsigned keyring_revoked_keepers(const struct keyring *k)
{
	unsigned count = 0;

	for (unsigned i = 0; k != NULL && i < k->keepers; i++)
		count += peer_list_revoked(&k->list, &k->keeper[i]);
	return count;
}

static bool is_known(void *arg, const struct peer_key *key)
{
	return keyring_kind(arg, key) != PEER_UNKNOWN;
}

static void read_keepers(struct keyring *k, const char *text)
{
	while (*text != '\0' && k->keepers < KEEPER_KEYS_MAX &&
	       peer_key_parse(text, &k->keeper[k->keepers]) == 0) {
		k->keepers++;
		text += PEER_KEY_TEXT - 1;
		text += *text == ',';
	}
}

/*
 * The key is loaded even if cluster keys are disabled: while they are being enabled or
 * disabled, some source daemons for repairs require one.
 */
static int load_own_key(bool keyed)
{
	char *path = xasprintf("%s/key", settings()->storage_dir);
	int rc = zkeys_open(path);

	free(path);
	return keyed ? rc : 0;
}

int keyring_open(struct server *s)
{
	bool keyed = settings()->cluster_keeper_keys[0] != '\0';
	struct keyring *k;
	int rc = load_own_key(keyed);

	if (rc < 0)
		return rc;
	if (!keyed) {
		if (!address_is_loopback(settings()->storage_bind))
			log_warn("cluster keys are not enabled, so any client that can reach "
				 "this daemon's ports can read, write and delete data; see "
				 "keys.md in the manual",
				 "address=%s", settings()->storage_bind);
		return 0;
	}
	k = xcalloc(1, sizeof(*k));
	k->server = s;
	read_keepers(k, settings()->cluster_keeper_keys);
	key_list_load(s->store, &k->held, &k->list);
	zkeys_admit(s->loop, is_known, k);
	s->keyring = k;
	return 0;
}

void keyring_close(struct keyring *k)
{
	if (k == NULL)
		return;
	zkeys_close();
	free(k->held);
	free(k);
}

struct new_key {
	struct server *server;
	char *path;
	struct zkey_pair next; /* its public key is unset if there is none */
	struct commit commit;
	struct zkey_pair generated; /* the result of `commit` */
	enum wire_new_key step;
	int rc;
	struct timer timer;
	unsigned tries;
	int64_t until_ms; /* deadline for in-flight requests; 0: it has passed */
};

static struct new_key *new_key_of_commit(struct commit *c)
{
	return (struct new_key *)((char *)c - offsetof(struct new_key, commit));
}

static void run_key_step(struct commit *c, struct chunkstore *)
{
	struct new_key *n = new_key_of_commit(c);

	if (n->step == WIRE_KEY_MAKE) {
		n->rc = zkeys_next(n->path, &n->generated);
		failpoint(FP_KEY_MADE);
	} else {
		n->rc = zkeys_advance(n->path);
		failpoint(FP_KEY_REPLACED);
	}
}

static void activate_key(struct new_key *n)
{
	zkeys_use(&n->next);
	explicit_bzero(&n->next, sizeof(n->next));
	server_begin_life(n->server);
	n->until_ms = clock_now_ms() + DRAIN_MS;
	timer_start(&n->timer, TICK_MS);
}

static void on_key_step_done(struct commit *c)
{
	struct new_key *n = new_key_of_commit(c);
	bool generated = n->step == WIRE_KEY_MAKE;

	n->step = WIRE_KEY_STAYS;
	n->tries = 0;
	if (n->rc < 0) {
		log_error("cannot rotate this daemon's key; the old key remains in use",
			  "file=\"%s\" err=\"%s\"", n->path, err_text(n->rc));
		explicit_bzero(&n->next, sizeof(n->next));
	} else if (generated) {
		n->next = n->generated;
		log_info("generated a new key; it will be used once it has been distributed",
			 NULL);
	} else if (!n->server->draining) {
		activate_key(n);
	}
	explicit_bzero(&n->generated, sizeof(n->generated));
}

static void on_timer(void *arg)
{
	struct new_key *n = arg;
	int rc;

	if (n->server->draining)
		return;
	if (n->until_ms == 0 || n->server->jobs == 0 || clock_now_ms() > n->until_ms) {
		n->until_ms = 0;
		rc = server_reopen(n->server);
		if (rc == 0) {
			log_info("storage daemon key rotated", NULL);
			return;
		}
		if (rc != -EADDRINUSE) /* the old sockets take a moment to close */
			fatal("cannot listen with the new key: %s", err_text(rc));
		if (++n->tries == TRIES_MAX)
			log_error("cannot listen with the new key: another program is using "
				  "this daemon's port",
				  "control=%s bulk=%s", n->server->control_address,
				  n->server->bulk_address);
	}
	timer_start(&n->timer, TICK_MS);
}

struct new_key *new_key_new(struct server *s)
{
	struct new_key *n = xcalloc(1, sizeof(*n));

	n->server = s;
	n->path = xasprintf("%s/key", settings()->storage_dir);
	timer_init(&n->timer, s->loop, on_timer, n);
	return n;
}

void new_key_free(struct new_key *n)
{
	if (n == NULL)
		return;
	timer_fini(&n->timer);
	explicit_bzero(&n->next, sizeof(n->next));
	explicit_bzero(&n->generated, sizeof(n->generated));
	free(n->path);
	free(n);
}

void new_key_run_step(struct new_key *n, enum wire_new_key order)
{
	bool generated = n->next.public.set;

	if (n->step != WIRE_KEY_STAYS || order == WIRE_KEY_STAYS ||
	    generated != (order == WIRE_KEY_USE) || n->server->draining)
		return;
	n->step = order;
	n->commit = (struct commit){.run = run_key_step, .done = on_key_step_done};
	committer_submit(n->server->committer, &n->commit);
}

const struct peer_key *new_key_public(const struct new_key *n)
{
	return &n->next.public;
}
