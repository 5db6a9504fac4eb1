/* A connection allocates memory only for the part of a batch that its socket has refused. */
#include "gateway/net/tls_socket.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <openssl/bio.h>

struct out {
	int fd;
	bool batching;
	char *rest; /* of a batch, or NULL */
	size_t rest_len, rest_sent;
};

static BIO_METHOD *method;
/* Records add up to 6% to the plaintext, if the client limits them to 512 bytes. */
static char batch[TLS_BATCH_MAX + TLS_BATCH_MAX / 8];
static size_t batch_len;

/* Returns 0 if *sent has reached `len`, and otherwise -EAGAIN or another -errno. */
static int send_from(int fd, const char *data, size_t len, size_t *sent)
{
	ssize_t n = *sent < len ? send(fd, data + *sent, len - *sent, MSG_NOSIGNAL) : 0;

	if (n < 0)
		return errno == EINTR ? -EAGAIN : -errno;
	*sent += (size_t)n;
	return *sent < len ? -EAGAIN : 0;
}

void tls_socket_begin_batch(struct bio_st *bio)
{
	struct out *o = BIO_get_data(bio);

	assert(o->rest == NULL);
	o->batching = true;
	batch_len = 0;
}

static int end_batch(struct out *o)
{
	size_t sent = 0;
	int rc = send_from(o->fd, batch, batch_len, &sent);

	o->batching = false;
	if (rc == -EAGAIN) {
		o->rest_sent = 0;
		o->rest_len = batch_len - sent;
		o->rest = memcpy(xmalloc(o->rest_len), batch + sent, o->rest_len);
	}
	return rc;
}

int tls_socket_flush(struct bio_st *bio)
{
	struct out *o = BIO_get_data(bio);
	int rc;

	if (o->batching)
		return end_batch(o);
	rc = send_from(o->fd, o->rest, o->rest_len, &o->rest_sent);
	if (rc == 0) {
		free(o->rest);
		*o = (struct out){.fd = o->fd};
	}
	return rc;
}

static int write_record(BIO *bio, const char *data, int len)
{
	const struct out *o = BIO_get_data(bio);
	size_t sent = 0;
	int rc;

	BIO_clear_retry_flags(bio);
	if (o->batching) {
		if ((size_t)len > sizeof(batch) - batch_len)
			return -1;
		memcpy(batch + batch_len, data, (size_t)len);
		batch_len += (size_t)len;
		return len;
	}
	rc = tls_socket_flush(bio);
	if (rc == 0)
		rc = send_from(o->fd, data, (size_t)len, &sent);
	if (sent == 0 && rc == -EAGAIN)
		BIO_set_retry_write(bio);
	return sent > 0 ? (int)sent : -1;
}

/* libssl flushes after handshake messages, which have been sent or belong to the open batch. */
static long control_bio(BIO *, int what, long, void *)
{
	return what == BIO_CTRL_FLUSH;
}

static int destroy_bio(BIO *bio)
{
	struct out *o = BIO_get_data(bio);

	free(o->rest);
	free(o);
	return 1;
}

static void create_bio_method(void)
{
	method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "records to a socket");
	if (method == NULL || BIO_meth_set_write(method, write_record) != 1 ||
	    BIO_meth_set_ctrl(method, control_bio) != 1 ||
	    BIO_meth_set_destroy(method, destroy_bio) != 1)
		fatal("out of memory");
}

struct bio_st *tls_socket_new(int fd)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct out *o = xmalloc(sizeof(*o));
	BIO *bio;

	pthread_once(&once, create_bio_method);
	bio = BIO_new(method);
	if (bio == NULL)
		fatal("out of memory");
	*o = (struct out){.fd = fd};
	BIO_set_data(bio, o);
	BIO_set_init(bio, 1);
	return bio;
}
