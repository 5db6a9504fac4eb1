/* `bucket own` takes over the adopted objects of a registry that has been shut down. */
#include <inttypes.h>

#include "metadb/keeper/cli/bucket.h"
#include "metadb/objects/adoption.h"

int await_own(struct bucket_command *c)
{
	int64_t count;
	int rc = bucket_command_require_writable(c);

	if (rc == 0)
		rc = await_require_authority(c, false);
	if (rc != 0)
		return rc;
	if (!c->options->yes)
		return bucket_command_fail(
			c, BUCKET_EXIT_FINDINGS,
			"after this command, Packhouse will delete the unused objects "
			"from `import --in-place`. First shut down the "
			"registry that you imported from, then confirm with --yes");
	rc = await_objects_own(c->db, &count);
	rc = await_audit_action(c, "bucket.own", count, rc);
	if (rc == 0)
		bucket_command_print(
			c, json_pack("{s:I}", "owned", (json_int_t)count),
			"imported objects that this registry now owns: %" PRId64 "\n", count);
	return rc;
}
