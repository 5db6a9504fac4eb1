/* `packhouse quota`. */
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/settings/rows.h"

static const struct {
	const char *option, *field, *example;
	enum setting_kind kind;
} LIMITS[] = {
	{"--size", "size", "a size such as 50G", SETTING_KIND_SIZE},
	{"--warn-size", "warn_size", "a size such as 40G", SETTING_KIND_SIZE},
	{"--versions", "versions", "a number", SETTING_KIND_INT},
};
#define LIMIT_COUNT countof(LIMITS)

static const char *as_size_limit(const json_t *limit)
{
	return json_is_number(limit) ? as_size_setting(limit) : "none";
}

static const char *as_count_limit(const json_t *limit)
{
	return json_is_number(limit) ? as_text(limit) : "none";
}

static bool exceeds(const json_t *quota, const char *limit)
{
	return json_is_number(member(quota, limit)) &&
	       json_number_value(member(quota, "used_size")) >
		       json_number_value(member(quota, limit));
}

static void warn_of_full_packages(const json_t *quota)
{
	const json_t *usage;

	if (strchr(operand(0), '/') != NULL || !json_is_number(member(quota, "versions")))
		return;
	usage = try_get(format("%s/storage?include=packages", target_path(operand(0))));
	if (json_array_size(member(usage, "full_packages")) > 0)
		notice("packhouse: warning: these packages have reached the version limit, so "
		       "pushes of new versions are rejected: %s",
		       text_at(usage, "full_packages"));
}

static void show_quota(const json_t *quota)
{
	show_fields(quota, COLUMNS({"Used", "used_size", as_size},
				   {"Size limit", "size", as_size_limit},
				   {"Warning at", "warn_size", as_size_limit},
				   {"Version limit", "versions", as_count_limit}));
	if (exceeds(quota, "size"))
		notice("packhouse: warning: %s is over its size limit, so pushes that "
		       "add data are rejected",
		       operand(0));
	else if (exceeds(quota, "warn_size"))
		notice("packhouse: warning: %s is over its warning size", operand(0));
	warn_of_full_packages(quota);
}

void quota_show(void)
{
	const char *path = target_path(operand(0));
	json_t *quota = get(format("%s/quota", path));

	/* Without a limit, the quota has no usage. */
	if (option("--json") == NULL && !json_is_number(member(quota, "used_size")))
		json_object_set(quota, "used_size",
				member(get(format("%s/storage", path)), "size"));
	show_quota(quota);
}

void quota_set(void)
{
	json_t *limits = pack("{}"), *stored;
	const char *path;

	for (size_t i = 0; i < LIMIT_COUNT; i++) {
		const char *text = option(LIMITS[i].option);
		int64_t number;

		if (text == NULL)
			continue;
		if (equal(text, "none"))
			json_object_set(limits, LIMITS[i].field, json_null());
		else if (setting_number_parse(LIMITS[i].kind, text, &number) == 0)
			json_object_set(limits, LIMITS[i].field, pack("I", (json_int_t)number));
		else
			usage_error("%s %s: expected %s, or none", LIMITS[i].option, text,
				    LIMITS[i].example);
	}
	if (json_object_size(limits) == 0)
		usage_error("give at least one limit");
	path = target_path(operand(0));
	path = format("%s/quota", equal(path, "user") ? owner_path(operand(0)) : path);

	/* A PUT removes the limits that it omits. */
	stored = get(path);
	for (size_t i = 0; i < LIMIT_COUNT; i++)
		if (member(limits, LIMITS[i].field) == NULL)
			json_object_set(limits, LIMITS[i].field,
					member(stored, LIMITS[i].field));
	show_quota(request("PUT", path, limits));
}
