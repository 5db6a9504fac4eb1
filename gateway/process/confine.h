/* Where the processes of a gateway may write. */
#pragma once

void gateway_confine_parent(void);
/* A worker faces the network, so it loses the directories of the pid file and the socket. */
void gateway_confine_worker(void);
