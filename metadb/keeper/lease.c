/*
 * The identity of a keeper in its heartbeats. Its endpoint is made of the machine's boot id,
 * the network namespace and the address that it listens at. Only one process at a time can
 * listen there, so a keeper that starts at the same endpoint knows that its predecessor is
 * dead.
 */
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "metadb/keeper/keeper.h"
#include "proto/base/log.h"

#define BOOT_ID	 "/proc/sys/kernel/random/boot_id"
#define NETWORK	 "/proc/self/ns/net"
constexpr int PART_MAX = 64;

static bool read_boot(char out[PART_MAX])
{
	FILE *f = fopen(BOOT_ID, "re");
	bool good = f != NULL && fgets(out, PART_MAX, f) != NULL;

	if (f != NULL)
		fclose(f);
	if (good)
		out[strcspn(out, "\n")] = '\0';
	return good;
}

static bool read_network(char out[PART_MAX])
{
	ssize_t len = readlink(NETWORK, out, PART_MAX - 1);

	if (len < 0)
		return false;
	out[len] = '\0';
	return true;
}

void keeper_lease_begin(struct keeper_lease *lease, const char *address)
{
	char boot[PART_MAX];
	char network[PART_MAX];

	if (getrandom(&lease->incarnation, sizeof(lease->incarnation), 0) !=
	    sizeof(lease->incarnation))
		fatal("getrandom failed");
	if (read_boot(boot) && read_network(network))
		snprintf(lease->endpoint, sizeof(lease->endpoint), "%s %s %s", boot, network,
			 address);
	else /* unique, so that it replaces nobody: others see by missing heartbeats that we are
		dead */
		snprintf(lease->endpoint, sizeof(lease->endpoint), "%lld",
			 (long long)lease->incarnation);
}
