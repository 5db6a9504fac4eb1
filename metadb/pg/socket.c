/* Inspects a libpq connection through its OpenSSL handle and the kernel's TCP_INFO. */
#include "metadb/pg/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

constexpr int RESENT_MIN = 2; /* reached after about 0.6 s; one lost packet is not enough */

bool pg_socket_holds_data(PGconn *pg)
{
	SSL *ssl = PQsslStruct(pg, "OpenSSL");

	return ssl != NULL && SSL_pending(ssl) > 0;
}

bool pg_socket_is_cut_off(PGconn *pg)
{
	struct tcp_info info;
	socklen_t size = sizeof(info);

	if (getsockopt(PQsocket(pg), IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return false; /* a Unix socket */
	return info.tcpi_unacked > 0 && info.tcpi_retransmits >= RESENT_MIN;
}
