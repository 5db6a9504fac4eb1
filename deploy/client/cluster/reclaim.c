/* `packhouse reclaim`: frees the disk space of purged data before the deletion delay ends. */
#include <unistd.h>

#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define ROUTE "manage/v1/storage/reclaim"
constexpr int WAIT_MAX_S = 15;

/* A purge takes a few seconds to pass through garbage collection and to reach the standbys. */
static json_t *get_preview(void)
{
	for (int waited = 0;; waited++, sleep(1)) {
		json_t *preview = request("POST", ROUTE, pack("{sb}", "dry_run", true));
		bool collecting = json_is_true(member(preview, "collecting"));
		const char *standby = text_at(preview, "lagging_standby");

		if ((collecting || *standby != '\0') && waited < WAIT_MAX_S)
			continue;
		if (*standby != '\0')
			notice("data that the standby of %s may still serve is kept", standby);
		if (collecting || json_is_true(member(preview, "more")))
			notice("there may be more data to free; repeat this command afterward");
		return preview;
	}
}

void command_reclaim(void)
{
	json_t *preview = get_preview(), *result;

	if (json_integer_value(member(preview, "layers")) == 0) {
		show_result(preview,
			    "Nothing can be freed now. Deleted images must be purged first: "
			    "`packhouse api orgs/ORG/packages/container/NAME/purge "
			    "--method POST` purges a deleted package (for a personal one, "
			    "write users/USER instead of orgs/ORG). "
			    "Layers that a push has reused are kept for about an hour, and "
			    "while their package has an unfinished upload.");
		return;
	}
	confirm(preview,
		"This permanently deletes %s of unused layers from the disks. Backups that "
		"began between %s and %s become incomplete, unless they have their own copy of "
		"the layers. Last backup: %s.",
		as_size(member(preview, "bytes")), text_at(preview, "backups_from"),
		text_at(preview, "backups_until"),
		json_is_string(member(preview, "last_backup_at"))
			? text_at(preview, "last_backup_at")
			: "none recorded");
	result = request("POST", ROUTE,
			 pack("{ss}", "confirmation", text_at(preview, "confirmation")));
	show_result(result,
		    "The keeper is freeing up to %s. Make a new backup now. Disks with plenty "
		    "of space may keep some of the data until they need the space. If another "
		    "program has filled a disk completely, free 256 MiB there for compaction.",
		    as_size(member(result, "bytes")));
}
