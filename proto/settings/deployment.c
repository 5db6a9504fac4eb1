/* The table of the commands that run on a server, with their equivalents in containers. */
#include "proto/settings/deployment.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/*
 * The first match counts. A pattern matches the first words of a command. In an equivalent, the
 * first %s is the namespace, and the second is the prefix of the chart's object names.
 */
static const struct server_command {
	const char *pattern;
	enum command_place place;
	const char *compose, *kubernetes;
} commands[] = {
#define ROW(pattern, place) {pattern, place, NULL, NULL}
	ROW("status", RUNS_ANYWHERE),
	ROW("nodes", RUNS_ANYWHERE),
	ROW("check", RUNS_ANYWHERE),
	ROW("bucket* status", RUNS_ANYWHERE),
	ROW("bucket", RUNS_IN_METADB),
	ROW("sync* --file*", RUNS_IN_METADB),
	ROW("sync* --url*", RUNS_IN_METADB),
	ROW("sync* --export", RUNS_IN_METADB),
	ROW("sync", RUNS_ANYWHERE),
	ROW("adopt", RUNS_IN_METADB),
	ROW("key", RUNS_IN_METADB),
	ROW("migrate", RUNS_IN_METADB),
	ROW("promote", RUNS_IN_METADB),
	ROW("secrets", RUNS_IN_METADB),
	ROW("invite", RUNS_ON_HOST),
	ROW("join", RUNS_ON_HOST),
	ROW("leave", RUNS_ON_HOST),
	ROW("refresh", RUNS_ON_HOST),
	{"up", RUNS_ON_HOST, "docker compose up -d", NULL},
	{"down", RUNS_ON_HOST, "docker compose stop", NULL},
	{"logs keeper", RUNS_ON_HOST, "docker compose logs keeper",
	 "kubectl -n %s logs deployment/%s-keeper"},
	{"logs", RUNS_ON_HOST, "docker compose logs",
	 "kubectl -n %s logs --prefix --tail=40 -l app.kubernetes.io/name=packhouse"},
	ROW("backup schedule", RUNS_ON_HOST),
	{"backup verify", RUNS_ON_HOST,
	 "docker compose exec -T database database verify <packhouse.dump", NULL},
	{"backup", RUNS_ON_HOST,
	 "docker compose exec -T database database dump >packhouse.dump",
	 "kubectl -n %s create job --from=cronjob/%s-backup backup-$(date +%%s)"},
	{"restore", RUNS_ON_HOST, NULL,
	 "deploy/chart/restore -n %1$s --release $(kubectl -n %1$s get deployment/%2$s-keeper "
	 "-o 'jsonpath={.metadata.labels.app\\.kubernetes\\.io/instance}')"},
	{"scanner database FILE", RUNS_ON_HOST,
	 "docker compose exec -T scanner packhouse-scanner database - <FILE",
	 "kubectl -n %s exec -i deployment/%s-scanner -- packhouse-scanner database - <FILE"},
	ROW("scanner database", RUNS_ON_HOST),
	ROW("*", RUNS_IN_CLIENT),
};

const char *deployment_form(void)
{
	const char *form = getenv("PACKHOUSE_DEPLOYMENT");

	return form != NULL && *form != '\0' ? form : "host";
}

bool deployment_in_container(void)
{
	return strcmp(deployment_form(), "host") != 0;
}

static const struct server_command *find_row(const char *command)
{
	for (const struct server_command *c = commands;; c++) {
		char longer[32];

		snprintf(longer, sizeof(longer), "%s *", c->pattern);
		if (c->place == RUNS_IN_CLIENT || fnmatch(c->pattern, command, 0) == 0 ||
		    fnmatch(longer, command, 0) == 0)
			return c;
	}
}

enum command_place command_place(const char *command)
{
	return find_row(command)->place;
}

const char *command_in_form(struct arena *a, const char *form, const char *command)
{
	const struct server_command *c = find_row(command);
	char namespace[64], name[64], *component;
	bool exact = strcmp(command, c->pattern) == 0; /* an equivalent takes no arguments */

	if (strcmp(form, "compose") == 0 && c->place == RUNS_ON_HOST)
		return exact ? c->compose : NULL;
	if (strcmp(form, "compose") == 0)
		return arena_printf(a, "docker compose exec keeper packhouse %s", command);
	if (c->place == RUNS_IN_CLIENT || /* a pod has no token */
	    sscanf(form, "kubernetes/%63[a-z0-9-]/%63[a-z0-9.-]", namespace, name) != 2)
		return arena_printf(a, "packhouse %s", command);
	if (c->place != RUNS_ON_HOST)
		return arena_printf(a, "kubectl -n %s exec deployment/%s -- packhouse %s",
				    namespace, name, command);
	if ((component = strrchr(name, '-')) != NULL)
		*component = '\0';
	return exact && c->kubernetes != NULL ? arena_printf(a, c->kubernetes, namespace, name)
					      : NULL;
}
