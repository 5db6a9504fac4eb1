/*
 * Manages the process's CURVE key pair and authenticates ZeroMQ clients.
 *
 * For each client that has proved possession of a key, ZeroMQ sends a ZAP request of eight
 * frames over inproc. The replies "400" and "500" are reported to the client, where zsock.c
 * reconnects; "300" would leave it waiting for the handshake timeout. The reply's user ID
 * is attached to every message from that client.
 */
#include "proto/async/zkeys.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zmq.h>

#include "proto/async/zsock_private.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/plain_text.h"

constexpr int Z85_TEXT = 41;
constexpr int FILE_BYTES = 256;
constexpr int FILE_MAX = 4096;
#define FILE_FORMAT "public %64s secret %64s"
/* Frames: version, id, domain, address, identity, mechanism, credentials, and what follows. */
constexpr int ZAP_FRAMES = 8;
constexpr int ID_MAX = 255;
#define ZAP_DOMAIN "packhouse"

static struct {
	void *socket;
	struct watch watch;
	bool (*known)(void *arg, const struct peer_key *key);
	bool (*revoked)(void *arg, const struct peer_key *key);
	void *arg;
	bool (*redeem)(void *arg, const unsigned char *token, struct peer_key *owner);
	void *redeem_arg;
} zap;

static struct zkey_pair own;
static bool own_is_read_only;

void zkeys_use(const struct zkey_pair *pair)
{
	own = *pair;
	own_is_read_only = false;
}

void zkeys_use_read_only(const struct zkey_pair *pair)
{
	own = *pair;
	own_is_read_only = true;
}

bool zkeys_own_is_read_only(void)
{
	return own_is_read_only;
}

const struct zkey_pair *zkeys_own(void)
{
	return own.public.set ? &own : NULL;
}

static int read_pair(const char *path, struct zkey_pair *out)
{
	char public[PEER_KEY_TEXT], secret[PEER_KEY_TEXT];
	struct arena *a = arena_new();
	struct slice text;
	struct peer_key key;
	const char *why;
	int rc = plain_text_file(a, path, FILE_MAX, &text, &why);
	size_t len = rc == 0 ? text.len : 0;

	if (rc == 0 &&
	    (sscanf(text.data, FILE_FORMAT, public, secret) != 2 ||
	     peer_key_parse(public, &out->public) < 0 || peer_key_parse(secret, &key) < 0))
		rc = ERR_SYNTAX;
	if (rc == 0)
		memcpy(out->secret, key.bytes, sizeof(out->secret));
	if (len > 0)
		explicit_bzero((char *)text.data, len);
	arena_free(a);
	explicit_bzero(secret, sizeof(secret));
	explicit_bzero(&key, sizeof(key));
	return rc;
}

static void generate_pair(char text[FILE_BYTES])
{
	char z85[2][Z85_TEXT], hex[2][PEER_KEY_TEXT];

	if (zmq_curve_keypair(z85[0], z85[1]) < 0)
		fatal("libzmq could not generate a key pair");
	for (int i = 0; i < 2; i++) {
		struct peer_key key = {.set = true};

		if (zmq_z85_decode(key.bytes, z85[i]) == NULL)
			fatal("libzmq could not generate a key pair");
		peer_key_print(&key, hex[i]);
	}
	snprintf(text, FILE_BYTES, "public %s\nsecret %s\n", hex[0], hex[1]);
	explicit_bzero(z85, sizeof(z85));
	explicit_bzero(hex, sizeof(hex));
}

void zkeys_from_secret(const unsigned char *bytes, struct zkey_pair *out)
{
	char public[Z85_TEXT], secret[Z85_TEXT];

	memcpy(out->secret, bytes, sizeof(out->secret));
	out->public.set = true;
	if (zmq_z85_encode(secret, out->secret, sizeof(out->secret)) == NULL ||
	    zmq_curve_public(public, secret) < 0 ||
	    zmq_z85_decode(out->public.bytes, public) == NULL)
		fatal("libzmq could not compute a public key");
	explicit_bzero(secret, sizeof(secret));
}

static int write_pair(const char *path)
{
	char text[FILE_BYTES];
	int rc;

	generate_pair(text);
	rc = file_replace(path, text, strlen(text), FILE_IF_MISSING);
	explicit_bzero(text, sizeof(text));
	return rc;
}

/* A key may have been deleted because it was compromised, so its successor is deleted too. */
static void delete_successor(const char *path)
{
	char *next = xasprintf("%s.next", path);

	unlink(next);
	free(next);
}

int zkeys_load(const char *path, struct zkey_pair *out)
{
	int rc = read_pair(path, out);

	if (rc != -ENOENT)
		return rc;
	delete_successor(path);
	rc = write_pair(path);
	return rc < 0 ? rc : read_pair(path, out);
}

int zkeys_next(const char *path, struct zkey_pair *out)
{
	char *next = xasprintf("%s.next", path);
	int rc = zkeys_load(next, out);

	free(next);
	return rc;
}

int zkeys_advance(const char *path)
{
	char *next = xasprintf("%s.next", path);
	int rc = file_rename(next, path);

	free(next);
	return rc;
}

int zkeys_open(const char *path)
{
	char text[PEER_KEY_TEXT];
	struct zkey_pair pair;
	int rc = zkeys_load(path, &pair);

	if (rc == ERR_SYNTAX) {
		log_error("the cluster key file is damaged; restore it from a backup, or "
			  "delete it so that a new key is generated (see keys.md)",
			  "file=\"%s\"", path);
		return rc;
	}
	if (rc < 0) {
		log_error("cannot read or create the cluster key file; its directory must "
			  "exist",
			  "file=\"%s\" err=\"%s\"", path, err_text(rc));
		return rc;
	}
	zkeys_use(&pair);
	explicit_bzero(&pair.secret, sizeof(pair.secret));
	peer_key_print(&pair.public, text);
	log_info("cluster key loaded", "key=%s", text);
	return 0;
}

/*
 * Receives one frame and stores at most `size` bytes. Returns its length, or -1 if there is
 * none.
 */
static int receive_frame(void *buf, size_t size)
{
	int rc;

	do {
		rc = zmq_recv(zap.socket, buf, size, ZMQ_DONTWAIT);
	} while (rc < 0 && zmq_errno() == EINTR);
	return rc;
}

static void send_frame(const void *data, size_t len, bool more)
{
	while (zmq_send(zap.socket, data, len, ZMQ_DONTWAIT | (more ? ZMQ_SNDMORE : 0)) < 0)
		if (zmq_errno() != EINTR)
			return; /* the client has disconnected */
}

/* Clients without a key get an empty name. They can reach only sockets that require no key. */
static bool authorize_client(const char *mechanism, const struct peer_key *key,
			     char name[PEER_KEY_TEXT])
{
	name[0] = '\0';
	if (strcmp(mechanism, "NULL") == 0)
		return true;
	if (strcmp(mechanism, "CURVE") != 0 || !key->set || !zap.known(zap.arg, key))
		return false;
	peer_key_print(key, name);
	return true;
}

static bool authorize_token(const char *token, int len, char name[PEER_KEY_TEXT])
{
	struct peer_key owner;

	name[0] = '\0';
	if (len != PEER_TOKEN_BYTES || zap.redeem == NULL ||
	    !zap.redeem(zap.redeem_arg, (const unsigned char *)token, &owner))
		return false;
	peer_key_print(&owner, name);
	return true;
}

static bool handle_zap_request(void)
{
	char frame[ZAP_FRAMES][ID_MAX + 1] = {{}}, name[PEER_KEY_TEXT];
	struct peer_key key = {.set = false};
	int len[ZAP_FRAMES] = {}, more = 1;
	size_t size = sizeof(more);
	const char *status;

	for (int i = 0; more; i = i < ZAP_FRAMES - 1 ? i + 1 : i) {
		len[i] = receive_frame(frame[i], ID_MAX);
		if (len[i] < 0 || zmq_getsockopt(zap.socket, ZMQ_RCVMORE, &more, &size) < 0)
			return false;
	}
	if (len[6] == PEER_KEY_BYTES) {
		memcpy(key.bytes, frame[6], PEER_KEY_BYTES);
		key.set = true;
	}
	if (strcmp(frame[5], "PLAIN") == 0)
		status = authorize_token(frame[7], len[7], name) ? "200" : "400";
	else if (authorize_client(frame[5], &key, name))
		status = "200";
	else
		status = zap.revoked != NULL && zap.revoked(zap.arg, &key) ? "400" : "500";
	send_frame("1.0", 3, true);
	send_frame(frame[1], (size_t)(len[1] < ID_MAX ? len[1] : ID_MAX), true);
	send_frame(status, 3, true);
	send_frame("", 0, true);
	send_frame(name, strlen(name), true);
	send_frame("", 0, false);
	return true;
}

/* The fd signals new requests only after the socket has been drained. */
static void on_request(void *, int)
{
	while (handle_zap_request())
		;
}

void zkeys_admit(struct loop *l, bool (*known)(void *arg, const struct peer_key *key),
		 void *arg)
{
	size_t size = sizeof(int);
	int fd = -1;

	zap.known = known;
	zap.arg = arg;
	zap.socket = zmq_socket(zsock_context(), ZMQ_REP);
	if (zap.socket == NULL || zmq_bind(zap.socket, "inproc://zeromq.zap.01") < 0 ||
	    zmq_getsockopt(zap.socket, ZMQ_FD, &fd, &size) < 0)
		fatal("cannot set up ZeroMQ authentication: %s", zmq_strerror(zmq_errno()));
	watch_init(&zap.watch, l, fd, on_request, NULL);
	watch_want(&zap.watch, WATCH_READ);
	on_request(NULL, 0);
}

void zkeys_report_revoked(bool (*revoked)(void *arg, const struct peer_key *key))
{
	zap.revoked = revoked;
}

void zkeys_admit_tokens(bool (*redeem)(void *arg, const unsigned char *token,
				       struct peer_key *owner),
			void *arg)
{
	zap.redeem = redeem;
	zap.redeem_arg = arg;
}

static void set_option(void *socket, int option, const void *value, size_t len)
{
	if (zmq_setsockopt(socket, option, value, len) < 0)
		fatal("cannot enable ZeroMQ encryption: %s", zmq_strerror(zmq_errno()));
}

/* Requires a ZAP handler. Without one, ZeroMQ would accept every client. */
static void require_mechanism(void *socket, int server_option)
{
	int yes = 1;

	assert(own.public.set && zap.socket != NULL);
	set_option(socket, ZMQ_ZAP_DOMAIN, ZAP_DOMAIN, strlen(ZAP_DOMAIN));
	set_option(socket, server_option, &yes, sizeof(yes));
}

void zkeys_setup_server(void *socket)
{
	require_mechanism(socket, ZMQ_CURVE_SERVER);
	set_option(socket, ZMQ_CURVE_SECRETKEY, own.secret, sizeof(own.secret));
}

void zkeys_setup_token_server(void *socket)
{
	require_mechanism(socket, ZMQ_PLAIN_SERVER);
}

void zkeys_setup_token_client(void *socket, const unsigned char *token)
{
	set_option(socket, ZMQ_PLAIN_USERNAME, ZAP_DOMAIN, strlen(ZAP_DOMAIN));
	set_option(socket, ZMQ_PLAIN_PASSWORD, token, PEER_TOKEN_BYTES);
}

void zkeys_setup_client(void *socket, const struct peer_key *server)
{
	assert(own.public.set);
	set_option(socket, ZMQ_CURVE_SERVERKEY, server->bytes, sizeof(server->bytes));
	set_option(socket, ZMQ_CURVE_PUBLICKEY, own.public.bytes, sizeof(own.public.bytes));
	set_option(socket, ZMQ_CURVE_SECRETKEY, own.secret, sizeof(own.secret));
}

void zkeys_close(void)
{
	if (zap.socket == NULL)
		return;
	watch_fini(&zap.watch);
	zmq_close(zap.socket);
	zap.socket = NULL;
}
