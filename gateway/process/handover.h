/*
 * The protocol by which a new gateway takes over the listening sockets of the running one, over
 * the unix socket gateway.handover.
 *
 *   successor                                   predecessor
 *     connects ── ASK "1" ────────────────────▶ the same user? An earlier successor is refused
 *              ◀─ SOCKETS "1" + open files ──── users' sockets, then the private listener
 *     its workers get ready; users are still the predecessor's
 *              ── TAKE "101" ─────────────────▶ drains
 *
 * "1" is the version: the highest that the asker knows, then the one that both go on with. TAKE
 * has a '1' for each users' socket that the successor serves; the others end with the
 * predecessor. If the successor goes away before TAKE, nothing has happened. If the predecessor
 * does, the successor is alone and serves. REFUSE says why, in words.
 */
#pragma once

#include "gateway/net/listen.h"
#include "gateway/process/channel.h"

/*
 * Ask the running gateway. 0 and a channel in *channel, with its sockets in `users` and
 * *private; 0 and *channel −1 when none runs; or −errno, after logging the reason.
 */
int handover_ask(const char *path, int *channel, struct listen_set *users,
		 struct listen_set *private) MUST_CHECK;

/* Wait for successors: a listening socket that only this user can reach, in place of any other
 * one at `path`. Or −errno, logged. */
int handover_listen(const char *path) MUST_CHECK;
/* A successor's channel, or −1: there is none, or it runs as another user. */
int handover_accept(int listener);
/* The answer to ASK. */
int handover_give(int channel, const struct listen_set *users, int private) MUST_CHECK;
void handover_refuse(int channel, const char *why);
