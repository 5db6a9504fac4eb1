/* Finds connections in the kernel's TCP table. */
#include "tests/net/net.h"

unsigned net_connection(unsigned port, enum net_connection_state state)
{
	static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
	unsigned found = 0;

	for (int i = 0; i < 2; i++) {
		FILE *file = fopen(tables[i], "re");
		char line[512];

		while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
			unsigned from, to, is;

			if (sscanf(line, " %*d: %*[0-9A-F]:%x %*[0-9A-F]:%x %x", &from, &to,
				   &is) == 3 &&
			    to == port && is == (unsigned)state)
				found = from;
		}
		if (file != NULL)
			fclose(file);
	}
	return found;
}
