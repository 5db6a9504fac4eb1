/* `packhouse policy` and `packhouse signer`: pull policies and the signers that they name. */
#include <string.h>
#include <time.h>

#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/base/prefix.h"

static const char *policy_path(void)
{
	return format("%s/policy", target_path(operand(0)));
}

static void mention_owner_policy(void)
{
	const char *owner = split_package(operand(0)).owner;
	const json_t *policy = try_get(format("%s/policy", target_path(owner)));

	if (policy != NULL && !equal(string_at(policy, "mode"), "off"))
		notice("The policy of %s may also apply; see `packhouse policy show %s`.",
		       owner, owner);
}

/* Prints JSON, so that the output can be edited and passed to `policy set`. */
void policy_show(void)
{
	print_document(get(policy_path()));
	if (strchr(operand(0), '/') != NULL && option("--json") == NULL)
		mention_owner_policy();
}

/* The registry accepts such a policy, but it may not do what its author intended. */
static void warn_if_ineffective(const json_t *policy)
{
	char now[32];
	json_t *one;
	size_t i;

	if (equal(string_at(policy, "mode"), "off"))
		return;
	if (member(policy, "workflows") == NULL && member(policy, "signers") == NULL &&
	    member(policy, "provenance") == NULL && member(policy, "vulnerabilities") == NULL)
		notice("packhouse: warning: the policy has no rule, so it refuses nothing");
	strftime(now, sizeof(now), "%Y-%m-%dT%H:%M:%SZ", gmtime(&(time_t){time(NULL)}));
	json_array_foreach(member(policy, "exceptions"), i, one)
		if (strcmp(or_else(string_at(one, "until"), now), now) < 0)
			notice("packhouse: warning: exceptions[%zu] has expired", i);
}

static int compare_priorities(const void *a, const void *b)
{
	return (int)(json_integer_value(member(*(json_t *const *)b, "priority")) -
		     json_integer_value(member(*(json_t *const *)a, "priority")));
}

static const char *as_preview_reason(const json_t *image)
{
	const char *other = string_at(image, "refused_by.name"),
		   *reason = text_at(image, "reason");

	return other != NULL ? format("policy of %s: %s", other, reason) : reason;
}

/* Lists the images that the policy would affect, or that stay refused, the worst first. */
static void preview_policy(const char *path, json_t *policy)
{
	json_t *images = pack("[]"), *page = NULL, *image;
	size_t pages = 0, others = 0, i;

	do {
		page = request(
			"POST", format("%s/preview", path),
			pack("{sO sO*}", "policy", policy, "cursor", member(page, "cursor")));
		if (string_at(page, "incomplete") != NULL)
			fail("%s", string_at(page, "incomplete"));
		mention_matches(member(page, "patterns"));
		json_array_extend(images, member(page, "images"));
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	json_array_foreach(images, i, image)
		others += json_is_object(member(image, "refused_by"));
	images = sorted_array(images, compare_priorities);
	show_list(images,
		  COLUMNS(COLUMN("ACTION", "action"), COLUMN("PACKAGE", "package"),
			  {"DIGEST", "name", as_short_digest}, COLUMN("TAGS", "tags"),
			  {"LAST-PULL", "last_pulled_at", as_time_or_never},
			  COLUMN("RUNNING", "running"), {"REASON", "", as_preview_reason}));
	if (others > 0)
		notice("%s would still be refused by another policy or a block.",
		       counted(others, "image"));
	notice("%s would violate the policy. Nothing was saved.",
	       counted(json_array_size(images) - others, "image"));
}

void policy_set(void)
{
	const char *file = option("--file"), *path;
	json_t *policy;

	if (file == NULL && option("--mode") == NULL)
		usage_error("give --file or --mode");
	path = policy_path();
	/* If this GET fails, its error names only the scope for reading. */
	if (has_prefix(path, "orgs/") && strchr(operand(0), '/') == NULL && file == NULL)
		set_hint("Changing an organization's policy requires the scope admin:org.");
	policy = file != NULL ? parse_json(read_input(file), file) : get(path);
	if (file == NULL)
		set_hint(NULL);
	if (!json_is_object(policy))
		fail("%s must contain a JSON object, such as {\"mode\": \"audit\", …}", file);
	if (file == NULL && equal(string_at(policy, "mode"), "off"))
		fail("%s has no pull policy; create one with --file", operand(0));
	if (option("--mode") != NULL) {
		if (!equal(option("--mode"), "audit") && !equal(option("--mode"), "enforce"))
			usage_error("--mode must be audit or enforce");
		json_object_set(policy, "mode", pack("s", option("--mode")));
	}
	confirm_effect(&(struct change){"PUT", path, policy, NULL}, 1,
		       ASK_IF_LOSS | OWN_DRY_RUN, NULL,
		       format("The pull policy of %s will be replaced.", operand(0)));
	if (is_dry_run()) {
		preview_policy(path, policy);
		return;
	}
	policy = request("PUT", path, policy);
	show_result(policy, "saved the pull policy of %s in mode %s", operand(0),
		    text_at(policy, "mode"));
	warn_if_ineffective(policy);
	mention_saved_patterns(operand(0), "policy", NULL);
}

void policy_delete(void)
{
	const char *path = policy_path();
	const json_t *policy = get(path);

	if (equal(string_at(policy, "mode"), "off"))
		fail("%s has no pull policy", operand(0));
	show_result(confirmed_request("DELETE", path, NULL, ASK_ALWAYS, policy,
				      "The pull policy of %s will be deleted with its %s.",
				      operand(0),
				      counted(json_array_size(member(policy, "exceptions")),
					      "exception")),
		    "deleted the pull policy of %s", operand(0));
}

static const char *signers_path(void)
{
	if (strchr(operand(0), '/') != NULL)
		usage_error("signers belong to a user or an organization, not to a package");
	return format("%s/signers", target_path(operand(0)));
}

static const char *signer_path(void)
{
	return format("%s/%s", signers_path(), encoded(operand(1)));
}

static const char *existing_signer_path(void)
{
	return depends_on(signer_path(), format("the signer %s of %s", operand(1), operand(0)));
}

static const char *as_short_hash(const json_t *hash)
{
	return format("%.12s", as_text(hash));
}

void signer_list(void)
{
	show_list(get_all(signers_path()),
		  COLUMNS(COLUMN("NAME", "name"), COLUMN("TYPE", "type"),
			  {"SHA256", "sha256", as_short_hash}, COLUMN("UPDATED", "updated_at"),
			  COLUMN("ISSUER", "issuer"), COLUMN("IDENTITY", "identity")));
}

void signer_show(void)
{
	const json_t *signer = get(existing_signer_path());
	const char *key = string_at(signer, "public_key");

	show_fields(signer,
		    COLUMNS(COLUMN("Name", "name"), COLUMN("Type", "type"),
			    COLUMN("SHA-256", "sha256"), COLUMN("Updated", "updated_at"),
			    COLUMN("Issuer", "issuer"), COLUMN("Identity", "identity"),
			    COLUMN("Source", "source.repositories"),
			    COLUMN("Default source", "default_source.repositories"),
			    COLUMN("Source IDs", "source.repository_ids"),
			    COLUMN("Source owner IDs", "source.owner_ids"),
			    COLUMN("Source refs", "source.refs")));
	if (option("--json") == NULL && key != NULL)
		print_text((struct slice){key, strlen(key)});
}

/* Returns NULL if no option restricts the source. */
static json_t *source_from_options(void)
{
	static const struct {
		const char *option, *list;
	} lists[] = {{"--source", "repositories"},
		     {"--source-id", "repository_ids"},
		     {"--source-owner-id", "owner_ids"},
		     {"--source-ref", "refs"}};
	json_t *source = pack("{}");

	for (size_t i = 0; i < countof(lists); i++) {
		json_t *values = option_list(lists[i].option);

		label_field(format("source.%s", lists[i].list), lists[i].option);
		if (values != NULL)
			json_object_set(source, lists[i].list, values);
	}
	return json_object_size(source) > 0 ? source : NULL;
}

static json_t *signer_from_options(void)
{
	json_t *source = source_from_options();
	const char *root = option("--trusted-root"), *key;
	int keyless =
		(option("--issuer") != NULL) + (option("--identity") != NULL) + (root != NULL);

	if (keyless != (option("--key") != NULL ? 0 : 3))
		usage_error("give either --key, or --issuer, --identity and --trusted-root");
	if (source != NULL && root == NULL)
		usage_error("only a keyless signer can have a source");
	label_field("name", "NAME");
	label_field("public_key", "--key");
	label_field("issuer", "--issuer");
	label_field("identity", "--identity");
	label_field("trusted_root", "--trusted-root");
	if (root != NULL)
		return pack("{ss ss ss sO sO*}", "type", "keyless", "issuer",
			    option("--issuer"), "identity", option("--identity"),
			    "trusted_root", parse_json(read_input(root), root), "source",
			    source);
	key = read_input(option("--key"));
	if (strstr(key, "PRIVATE KEY") != NULL)
		fail("%s contains a private key and was not sent; give the public key, such as "
		     "cosign.pub",
		     option("--key"));
	return pack("{ss ss}", "type", "key", "public_key", key);
}

void signer_set(void)
{
	const json_t *signer = signer_from_options(), *stored, *sources;
	struct change c = {"PUT", signer_path(), signer, NULL};
	struct response r;

	confirm_effect(&c, 1, ASK_IF_LOSS, NULL,
		       format("The signer %s of %s will be saved.", operand(1), operand(0)));
	r = http_send(c.method, c.path, as_json(c.body), NULL);
	stored = http_result(&r);
	sources = member(stored, "default_source.repositories");
	show_result(stored, "%s the signer %s of %s%s%s",
		    r.status == 201 ? "created" : "replaced", operand(1), operand(0),
		    json_array_size(sources) > 0 ? ", for jobs of " : "",
		    json_array_size(sources) > 0 ? as_enumeration(sources) : "");
}

void signer_remove(void)
{
	const char *path = existing_signer_path();

	show_result(confirmed_request("DELETE", path, NULL, ASK_ALWAYS, subject_at(path),
				      "Signatures of the signer %s will no longer be trusted.",
				      operand(1)),
		    "deleted the signer %s of %s", operand(1), operand(0));
}
