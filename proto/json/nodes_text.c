/* The output of `nodes`. */
#include <string.h>
#include <sys/param.h>

#include "proto/json/cluster_text.h"

constexpr int FIXED_WIDTH = 55; /* of the columns between NAME and ZONE */

static double gibibytes(const json_t *object, const char *name)
{
	return (double)report_count(object, name) / (1 << 30);
}

void disks_print(struct arena *a, const json_t *nodes, bool stale)
{
	bool shared = false, hosts = false, zones;
	json_t *n;
	size_t i, width = 10, zone_width = 4, host_width = 4;

	json_array_foreach(nodes, i, n) {
		const char *host = report_text(a, n, "host"), *zone = report_text(a, n, "zone");

		width = MAX(width, strlen(report_text(a, n, "name")));
		zone_width = MAX(zone_width, strlen(zone));
		host_width = MAX(host_width, strlen(host));
		hosts |= *host != '\0' && strcmp(host, zone) != 0;
	}
	zones = report_fits(width + FIXED_WIDTH + zone_width);
	hosts &= report_fits(width + FIXED_WIDTH + zone_width + 2 + host_width);
	zone_width = hosts ? zone_width + 2 : 0;
	printf("%-*s %-9s %-9s %10s %10s %10s  %-*s%s\n", (int)width, "NAME", "STATE",
	       "REACHABLE", "PARTITIONS", "USED GiB", "SIZE GiB", (int)zone_width,
	       zones ? "ZONE" : "", hosts ? "HOST" : "");
	json_array_foreach(nodes, i, n) {
		const char *heard = report_flag(n, "heard") ? "yes" : "no";

		printf("%-*s %-9s %-9s %10llu %10.1f %10.1f  %-*s%s\n", (int)width,
		       report_text(a, n, "name"),
		       report_flag(n, "leaves") ? "leaving" : report_text(a, n, "state"),
		       stale ? "unknown" : heard, report_count(n, "places"),
		       gibibytes(n, "used_bytes"), gibibytes(n, "bytes"), (int)zone_width,
		       zones ? report_text(a, n, "zone") : "",
		       hosts ? report_text(a, n, "host") : "");
		shared |= report_flag(n, "shares_filesystem");
	}
	json_array_foreach(nodes, i, n)
		if (!stale && *report_text(a, n, "disk_error") != '\0')
			report_print(a, "%s has a failing disk: %s.\n",
				     report_text(a, n, "name"),
				     report_text(a, n, "disk_error"));
	if (shared)
		report_print(
			a,
			"The free space of a shared file system is divided equally among its "
			"daemons.\n");
}

static void print_progress(struct arena *a, const json_t *layout)
{
	const json_t *moves = json_object_get(layout, "moves");
	unsigned long long queued = report_count(moves, "left");
	unsigned long long running = report_count(moves, "under_way");
	unsigned long long copying = report_count(layout, "places_to_copy") - queued;

	if (queued + running == 0)
		puts("No rebalancing is in progress. For repairs, see `packhouse status`.");
	else
		printf("Rebalancing: %llu partition replicas left to copy (%llu in progress); "
		       "%llu have been copied and are waiting for the next cluster map.\n",
		       queued + copying, copying, running - copying);
	if (*report_text(a, moves, "why_not") != '\0')
		printf("Rebalancing is blocked: %s.\n", report_text(a, moves, "why_not"));
	if (*report_text(a, layout, "out_held_by") != '\0')
		printf("%s.\n", report_text(a, layout, "out_held_by"));
}

static void print_lost(struct arena *a, const json_t *nodes, unsigned long long lost)
{
	json_t *n;
	size_t i;

	if (lost == 0)
		return;
	printf("Lost layers: %llu. Unless they return after a read error, "
	       "push the images that use them again.\n",
	       lost);
	json_array_foreach(nodes, i, n)
		if (report_flag(n, "leaves") && report_flag(n, "heard") &&
		    report_count(n, "places") == 0)
			printf("%s may hold the last replica of a lost layer, "
			       "which delays its removal; "
			       "see \"Failing disks\" in disks.md.\n",
			       report_text(a, n, "name"));
}

void nodes_print(struct arena *a, const json_t *result)
{
	json_t *nodes = json_object_get(result, "nodes"), *n;
	size_t i;

	if (nodes == NULL) {
		printf("%llu partition replicas would move (about %.1f GiB). The fullest disk "
		       "would then be %.2f times as full as the average.\n",
		       report_count(result, "places"), gibibytes(result, "bytes"),
		       json_number_value(json_object_get(result, "fullest")));
		return;
	}
	disks_print(a, nodes, report_flag(result, "stale"));
	printf("%llu replicas of each of 16384 partitions", report_count(result, "replicas"));
	if (report_count(result, "wanted_replicas") != report_count(result, "replicas"))
		printf(" (changing to %llu)", report_count(result, "wanted_replicas"));
	puts(".");
	print_lost(a, nodes, report_count(result, "lost_blobs"));
	json_array_foreach(nodes, i, n)
		if (report_flag(n, "enlarged"))
			printf("The disk of %s has grown. Run `packhouse nodes admit %s` to "
			       "give it a larger share of the data.\n",
			       report_text(a, n, "name"), report_text(a, n, "name"));
	print_progress(a, result);
}

bool nodes_print_pause(struct arena *a, const json_t *layout)
{
	if (strstr(report_text(a, json_object_get(layout, "moves"), "why_not"), "paused") ==
	    NULL)
		return false;
	fputs("waiting: rebalancing is paused; `packhouse nodes resume` ends the pause\n",
	      stderr);
	return true;
}
