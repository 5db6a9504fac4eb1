/*
 * A write-only libcrypto BIO that sends TLS records to a socket, with MSG_MORE when more
 * follow.
 */
#include "gateway/net/tls_socket.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <openssl/bio.h>

#include "proto/base/err.h"

struct out {
	int fd;
	const bool *more_follow;
};

static BIO_METHOD *method;

static int write_record(BIO *bio, const char *data, int len)
{
	const struct out *o = BIO_get_data(bio);
	ssize_t n;

	BIO_clear_retry_flags(bio);
	n = send(o->fd, data, (size_t)len, MSG_NOSIGNAL | (*o->more_follow ? MSG_MORE : 0));
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		BIO_set_retry_write(bio);
	return (int)n;
}

/* libssl flushes after handshake messages. This BIO buffers nothing, so a flush succeeds. */
static long control_bio(BIO *bio, int what, long number, void *pointer)
{
	(void)bio;
	(void)number;
	(void)pointer;
	return what == BIO_CTRL_FLUSH;
}

static int destroy_bio(BIO *bio)
{
	free(BIO_get_data(bio));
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

struct bio_st *tls_socket_new(int fd, const bool *more_follow)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct out *o = xmalloc(sizeof(*o));
	BIO *bio;

	pthread_once(&once, create_bio_method);
	bio = BIO_new(method);
	if (bio == NULL)
		fatal("out of memory");
	*o = (struct out){fd, more_follow};
	BIO_set_data(bio, o);
	BIO_set_init(bio, 1);
	return bio;
}
