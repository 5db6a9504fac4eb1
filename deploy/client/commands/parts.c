/* Hides the platform images, signatures and attestations that belong to another version. */
#include "deploy/client/commands/parts.h"

#include <unistd.h>

#include "deploy/client/resources.h"

bool hides_parts(void)
{
	return isatty(STDOUT_FILENO) && option("--json") == NULL && option("--all") == NULL;
}

/* Clients attach signatures and lists of referrers through tags such as sha256-HEX.sig. */
static bool is_attachment_tag(const json_t *entry, const char *tag)
{
	return !equal(string_at(entry, "kind"), "image") && strlen(tag) >= DIGEST_LENGTH &&
	       (strncmp(tag, "sha256-", strlen("sha256-")) == 0 ||
		strncmp(tag, "sha512-", strlen("sha512-")) == 0);
}

static bool is_part(const json_t *entry)
{
	const json_t *tags = member(entry, "metadata.container.tags");

	if (tags == NULL)
		return is_attachment_tag(entry, text_at(entry, "name"));
	for (size_t i = 0; i < json_array_size(tags); i++)
		if (!is_attachment_tag(entry, as_text(json_array_get(tags, i))))
			return false;
	return json_array_size(tags) > 0 || json_array_size(member(entry, "parents")) > 0 ||
	       string_at(entry, "subject") != NULL;
}

json_t *get_without_parts(const char *path)
{
	json_t *shown = pack("[]"), *page, *entry;
	size_t limit, hidden = 0, i;
	struct pager p;

	if (!hides_parts())
		return get_all(path);
	limit = pager_open(path).remaining;
	p = (struct pager){.path = with_query(path, "per_page", "100"), .remaining = SIZE_MAX};
	while (p.path != NULL && json_array_size(shown) < limit) {
		page = pager_next(&p);
		json_array_foreach(page, i, entry) {
			if (json_array_size(shown) == limit)
				break;
			if (is_part(entry))
				hidden++;
			else
				json_array_append(shown, entry);
		}
	}
	if (hidden > 0)
		notice("Omitting %s of images, such as signatures; --all lists them.",
		       counted(hidden, "part"));
	return shown;
}

const char *as_kind(const json_t *version)
{
	return format("%s%s", text_at(version, "kind"),
		      string_at(version, "block") != NULL && member(version, "status") == NULL
			      ? ",blocked"
			      : "");
}

static const char *status_text(const json_t *status, bool explained)
{
	const char *text = "";
	json_t *one;
	size_t i;

	json_array_foreach(status, i, one) {
		text = format("%s%s%s", text,
			      i == 0	  ? ""
			      : explained ? "; "
					  : ",",
			      text_at(one, "state"));
		if (explained && string_at(one, "scope") != NULL)
			text = format("%s (%s)", text, text_at(one, "scope"));
		if (explained && string_at(one, "until") != NULL)
			text = format("%s until %s", text, text_at(one, "until"));
		if (explained && string_at(one, "reason") != NULL)
			text = format("%s: %s", text, text_at(one, "reason"));
	}
	return text;
}

static const char *as_status(const json_t *status)
{
	return status_text(status, false);
}

const char *as_explained_status(const json_t *status)
{
	return status_text(status, true);
}

struct column status_column(const char *heading, const json_t *rows, const char *path)
{
	for (size_t i = 0; i < json_array_size(rows); i++)
		if (json_array_size(member(json_array_get(rows, i), path)) > 0)
			return (struct column){heading, path, as_status};
	return (struct column){};
}
