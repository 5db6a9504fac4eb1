/* `packhouse mirror`: the registries whose images clients pull under unchanged names. */
#include "deploy/client/commands/mirrors.h"

#include <strings.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

#define MIRRORS	     "admin/mirrors"
#define OWN_PACKAGES "this registry's own packages"

/* The registry does the comparison, because a host has several spellings. */
static const json_t *find_mirror(const char *host)
{
	return json_array_get(get(with_query(MIRRORS, "host", host)), 0);
}

static const char *mirror_source(const json_t *mirror)
{
	if (json_is_true(member(mirror, "organization_deleted")))
		return "a deleted organization";
	return or_else(string_at(mirror, "organization"), OWN_PACKAGES);
}

void confirm_mirror_change(const char *host, const char *org)
{
	const json_t *mirror = find_mirror(host);

	if (mirror == NULL ||
	    (!json_is_true(member(mirror, "organization_deleted")) &&
	     strcasecmp(or_else(string_at(mirror, "organization"), ""), or_else(org, "")) == 0))
		return;
	confirm(mirror,
		"Images of %s are currently served from %s. After this change, all clients "
		"of the mirror will get them from %s.",
		text_at(mirror, "host"), mirror_source(mirror), or_else(org, OWN_PACKAGES));
}

json_t *put_mirror(const char *host, const char *org, const char *server_name)
{
	if (server_name == NULL)
		server_name = string_at(find_mirror(host), "server_name");
	else if (equal(server_name, "none"))
		server_name = NULL;
	return request("PUT", format(MIRRORS "/%s", encoded(host)),
		       pack("{ss? ss?}", "organization", org, "server_name", server_name));
}

void mirror_list(void)
{
	show_list(get_all(MIRRORS),
		  COLUMNS(COLUMN("HOST", "host"), {"SERVED-FROM", "", mirror_source},
			  COLUMN("SERVER-NAME", "server_name")));
}

void mirror_set(void)
{
	const json_t *mirror;

	if ((operand(1) != NULL) == (option("--local") != NULL))
		usage_error("give either ORG or --local");
	label_field("organization", "ORG");
	label_field("server_name", "--server-name");
	confirm_mirror_change(operand(0), operand(1));
	mirror = put_mirror(operand(0), operand(1), option("--server-name"));
	show_result(mirror, "images of %s are served from %s", text_at(mirror, "host"),
		    mirror_source(mirror));
	if (option("--server-name") != NULL && string_at(mirror, "server_name") != NULL &&
	    option("--json") == NULL)
		print_line("The server name needs a DNS record and, for HTTPS, "
			   "an entry in the registry's certificate.");
}

void mirror_remove(void)
{
	const char *path;
	const json_t *mirror = find_mirror(operand(0));

	if (mirror == NULL)
		fail("there is no mirror of %s; `packhouse mirror list` shows the hosts",
		     operand(0));
	path = format(MIRRORS "/%s", encoded(operand(0)));
	rehearse("DELETE", path, NULL);
	confirm(mirror, "Images of %s will no longer be served from %s.", operand(0),
		mirror_source(mirror));
	show_result(request("DELETE", path, NULL), "deleted the mirror of %s", operand(0));
}
