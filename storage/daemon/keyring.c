/*
 * A client that no list names any more may still be connected, so the server asks about the
 * sender of each message; ZeroMQ asks only about new clients. The committer's thread writes the
 * list, one at a time, and the files of a new key. With that the daemon begins a new life for
 * others, by which they notice it.
 */
#include "storage/daemon/keyring.h"

#include <stdlib.h>
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/async/zkeys.h"
#include "proto/base/address.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "storage/chunkstore/told.h"

#define KEEPER_KEYS_MAX 64
/* Of a new key: how long requests in flight may take to end, then to listen anew. */
#define TICK_MS	  10
#define END_MS	  3000
#define TRIES_MAX 500

struct keyring {
	struct server *server;
	struct peer_key keeper[KEEPER_KEYS_MAX];
	unsigned keepers;
	struct peer_list list; /* points into `held` */
	unsigned char *held;
	struct commit commit;
	struct peer_list saving; /* a copy of its own; number 0: nothing is under way */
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

static unsigned char *copy_of(const struct peer_list *list)
{
	size_t len = (size_t)list->count * PEER_ENTRY_BYTES;
	unsigned char *copy = xmalloc(len + 1);

	if (len > 0)
		memcpy(copy, list->packed, len);
	return copy;
}

static void save(struct keyring *k);

static void on_saved(struct commit *c)
{
	struct keyring *k = (struct keyring *)((char *)c - offsetof(struct keyring, commit));
	int64_t saved = k->saving.number;

	free((void *)(uintptr_t)k->saving.packed);
	k->saving.number = 0;
	if (k->list.number != saved && !k->server->draining)
		save(k);
}

static void save(struct keyring *k)
{
	k->saving = k->list;
	k->saving.packed = copy_of(&k->list);
	k->commit = (struct commit){.run = run_save, .done = on_saved};
	committer_submit(k->server->committer, &k->commit);
}

void keyring_take(struct keyring *k, const struct peer_list *list)
{
	unsigned char *copy;

	if (list->number <= k->list.number)
		return;
	copy = copy_of(list);
	free(k->held);
	k->held = copy;
	k->list = *list;
	k->list.packed = copy;
	log_info("received a new list of cluster keys", "keys=%u number=%lld", list->count,
		 (long long)list->number);
	if (k->saving.number == 0 && !k->server->draining)
		save(k);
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

/* Who has a revoked key may listen at a keeper's address. */
const struct peer_key *keyring_keeper(const struct keyring *k, unsigned attempt)
{
	for (unsigned i = 0; i < k->keepers; i++) {
		const struct peer_key *key = &k->keeper[(attempt + i) % k->keepers];

		if (!peer_list_revoked(&k->list, key))
			return key;
	}
	return &k->keeper[attempt % k->keepers];
}

static bool is_known(void *arg, const struct peer_key *key)
{
	return keyring_kind(arg, key) != PEER_NOBODY;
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

/* While a cluster gets keys, or gives them up, copies come from daemons that want to see one.
 */
static int open_own(bool keyed)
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
	int rc = open_own(keyed);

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
	struct zkey_pair next; /* its public key is not set: there is none */
	struct commit commit;
	struct zkey_pair made; /* by it */
	enum wire_new_key doing;
	int rc;
	struct timer timer;
	unsigned tries;
	int64_t until_ms; /* requests in flight may end until then; 0: they had their time */
};

static struct new_key *owner_of(struct commit *c)
{
	return (struct new_key *)((char *)c - offsetof(struct new_key, commit));
}

static void run(struct commit *c, struct chunkstore *store)
{
	struct new_key *n = owner_of(c);

	(void)store;
	if (n->doing == WIRE_KEY_MAKE) {
		n->rc = zkeys_next(n->path, &n->made);
		failpoint(FP_KEY_MADE);
	} else {
		n->rc = zkeys_advance(n->path);
		failpoint(FP_KEY_REPLACED);
	}
}

static void use(struct new_key *n)
{
	zkeys_use(&n->next);
	explicit_bzero(&n->next, sizeof(n->next));
	server_begin_life(n->server);
	n->until_ms = clock_now_ms() + END_MS;
	timer_start(&n->timer, TICK_MS);
}

static void on_done(struct commit *c)
{
	struct new_key *n = owner_of(c);
	bool made = n->doing == WIRE_KEY_MAKE;

	n->doing = WIRE_KEY_STAYS;
	n->tries = 0;
	if (n->rc < 0) {
		log_error("cannot rotate this daemon's key; the old key remains in use",
			  "file=\"%s\" err=\"%s\"", n->path, err_text(n->rc));
		explicit_bzero(&n->next, sizeof(n->next));
	} else if (made) {
		n->next = n->made;
		log_info("generated a new key; it will be used once it has been distributed",
			 NULL);
	} else if (!n->server->draining) {
		use(n);
	}
	explicit_bzero(&n->made, sizeof(n->made));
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
		if (rc != -EADDRINUSE) /* its own sockets take a moment to close */
			fatal("cannot listen with the new key: %s", err_text(rc));
		if (++n->tries == TRIES_MAX)
			log_error("cannot listen again: another program is using this daemon's "
				  "port",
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
	explicit_bzero(&n->made, sizeof(n->made));
	free(n->path);
	free(n);
}

void new_key_obey(struct new_key *n, enum wire_new_key order)
{
	bool made = n->next.public.set;

	if (n->doing != WIRE_KEY_STAYS || order == WIRE_KEY_STAYS ||
	    made != (order == WIRE_KEY_USE) || n->server->draining)
		return;
	n->doing = order;
	n->commit = (struct commit){.run = run, .done = on_done};
	committer_submit(n->server->committer, &n->commit);
}

const struct peer_key *new_key_public(const struct new_key *n)
{
	return &n->next.public;
}
