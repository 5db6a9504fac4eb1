/* The unix socket, the check of the other side's user, and messages with open files. */
#include "gateway/process/handover.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/account.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

#define VERSION	  "1"
#define ANSWER_MS peer_timeout_ms(5000)
constexpr int SEND_MS = 1000;
constexpr int BACKLOG = 8;

static_assert(LISTEN_MAX + 1 <= CHANNEL_FILES_MAX, "users' sockets and the private one");

static int make_address(const char *path, struct sockaddr_un *un)
{
	*un = (struct sockaddr_un){.sun_family = AF_UNIX};
	if (strlen(path) >= sizeof(un->sun_path)) {
		log_error("the socket path in gateway.handover is too long",
			  "path=\"%s\" most=%zu", path, sizeof(un->sun_path) - 1);
		return ERR_LIMIT;
	}
	memcpy(un->sun_path, path, strlen(path));
	return 0;
}

static bool is_trusted(int fd)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
		return false;
	if (account_is_peer(peer.uid))
		return true;
	log_warn("handover rejected: the other process runs as a different user",
		 "uid=%u pid=%d", (unsigned)peer.uid, (int)peer.pid);
	return false;
}

/* Connect to the gateway that listens at `path`; −1 in *out: none does. */
static int connect_to(const char *path, int *out)
{
	struct sockaddr_un un;
	int rc = make_address(path, &un);
	int fd;

	*out = -1;
	if (rc < 0)
		return rc;
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	if (connect(fd, (struct sockaddr *)&un, sizeof(un)) == 0) {
		if (is_trusted(fd)) {
			*out = fd;
			return 0;
		}
		rc = -EPERM;
	} else {
		rc = errno == ENOENT || errno == ECONNREFUSED ? 0 : -errno;
	}
	close(fd);
	return rc;
}

static int hear_answer(int channel, struct channel_message *m, struct channel_files *files)
{
	struct pollfd p = {.fd = channel, .events = POLLIN};

	if (poll(&p, 1, ANSWER_MS) <= 0)
		return -ETIMEDOUT;
	return channel_receive_files(channel, m, files) == 1 ? 0 : ERR_PEER_GONE;
}

static int ask(int channel, struct channel_message *m, struct channel_files *files)
{
	int rc = channel_send(channel, CHANNEL_ASK, VERSION, strlen(VERSION), SEND_MS);

	if (rc == 0)
		rc = hear_answer(channel, m, files);
	if (rc < 0)
		return rc;
	if (m->kind == CHANNEL_SOCKETS && strcmp(m->text, VERSION) == 0 && files->count > 0 &&
	    files->count <= LISTEN_MAX + 1)
		return 0;
	for (unsigned i = 0; i < files->count; i++)
		close(files->fd[i]);
	return -EPROTO;
}

int handover_ask(const char *path, int *channel, struct listen_set *users,
		 struct listen_set *private)
{
	struct channel_message m = {.len = 0};
	struct channel_files files = {.count = 0};
	int rc = connect_to(path, channel);

	if (rc == 0 && *channel < 0)
		return 0;
	if (rc == 0)
		rc = ask(*channel, &m, &files);
	if (rc < 0) {
		log_error("the running gateway did not hand over its sockets",
			  "path=\"%s\" why=\"%s\" text=\"%s\"", path, err_text(rc),
			  m.kind == CHANNEL_REFUSE ? m.text : "");
		if (*channel >= 0)
			close(*channel);
		*channel = -1;
		return rc;
	}
	users->count = files.count - 1;
	memcpy(users->fd, files.fd, users->count * sizeof(users->fd[0]));
	private->count = 1;
	private->fd[0] = files.fd[files.count - 1];
	return 0;
}

/* Bind beside `path` and rename, so that there is no moment without a socket. */
static int bind_at(int fd, const char *path)
{
	struct sockaddr_un un;
	char *beside;
	mode_t mask;
	int rc;

	if (asprintf(&beside, "%s.new", path) < 0)
		fatal("out of memory");
	rc = make_address(beside, &un);
	if (rc == 0) {
		(void)unlink(beside);
		mask = umask(0177);
		if (bind(fd, (struct sockaddr *)&un, sizeof(un)) < 0 ||
		    listen(fd, BACKLOG) < 0 || rename(beside, path) < 0)
			rc = -errno;
		umask(mask);
	}
	free(beside);
	return rc;
}

int handover_listen(const char *path)
{
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int rc = fd < 0 ? -errno : bind_at(fd, path);

	if (rc == 0)
		return fd;
	log_error("cannot listen on gateway.handover", "path=\"%s\" why=\"%s\"", path,
		  err_text(rc));
	if (fd >= 0)
		close(fd);
	return rc;
}

int handover_accept(int listener)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd >= 0 && !is_trusted(fd)) {
		close(fd);
		return -1;
	}
	return fd;
}

int handover_give(int channel, const struct listen_set *users, int private)
{
	struct channel_files files = {.count = users->count + 1};

	memcpy(files.fd, users->fd, users->count * sizeof(files.fd[0]));
	files.fd[users->count] = private;
	return channel_send_files(channel, CHANNEL_SOCKETS, VERSION, &files, SEND_MS);
}

void handover_refuse(int channel, const char *why)
{
	(void)!channel_send(channel, CHANNEL_REFUSE, why, strlen(why), 0);
}
