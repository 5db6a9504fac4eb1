/*
 * Builds the error message for a change that an immutable tag prevents.
 */
#include "gateway/request/immutable_tag.h"

#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/retention/stored.h"

const char *await_immutable_tag_message(struct request *rq, const char *const *names,
					size_t count, const struct digest *d)
{
	struct fixed_tag why;
	int rc = await_immutable_tag_find(rq->worker->metadb, rq->arena, rq->package_id, names,
					  count, d, &why);

	if (rq->package_id == 0)
		return reply_message(rq,
				     "[name_reserved] the package name %s is reserved: it "
				     "belonged to a package that has immutable tags and was "
				     "transferred. Use another name, or ask an owner of %s to "
				     "remove the fixed_tags patterns that make the package's "
				     "tags immutable",
				     rq->repo.full, rq->repo.namespace);
	if (rc < 0 || why.name == NULL)
		return reply_constant(
			rq,
			"[tag_immutable] the tag is immutable under a rule of the package or "
			"its owner");
	if (why.of_package)
		return reply_message(rq,
				     "[tag_immutable_by_package tag rule] the tag %s is "
				     "immutable under the package's rule %s and cannot be "
				     "moved or deleted. A package admin can change the rule",
				     why.name, why.rule);
	if (why.followed)
		return reply_message(rq,
				     "[tag_immutable_by_former_owner tag rule] the tag %s is "
				     "immutable under the rule %s of the package's former "
				     "owner, who can remove the rule",
				     why.name, why.rule);
	return reply_message(rq,
			     "[tag_immutable_by_owner tag rule owner] the tag %s is immutable "
			     "under the rule %s of %s and cannot be moved or deleted. An "
			     "owner of %s can change the rule",
			     why.name, why.rule, rq->repo.namespace, rq->repo.namespace);
}

int await_reject_immutable_tag(struct request *rq, const char *const *names, size_t count,
			       const struct digest *d)
{
	return reply_api_error(rq, 403, "%s", await_immutable_tag_message(rq, names, count, d));
}
