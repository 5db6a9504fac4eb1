/* The program packhouse-gateway. See gateway/README.md. */
#include <stdio.h>
#include <string.h>

#include "gateway/check_settings.h"
#include "gateway/process/confine.h"
#include "gateway/process/parent.h"
#include "gateway/request/params.h"
#include "gateway/text/markdown.h"
#include "proto/base/log.h"
#include "proto/settings/process.h"
#include "proto/settings/settings.h"

static const char USAGE[] = "usage: packhouse-gateway [--config FILE] [--KEY=VALUE]...\n"
			    "Serves the registry, the REST API and the web UI on "
			    "gateway.bind and gateway.port.\n"
			    "  --check   validate the settings and exit\n"
			    "  --dump    print all settings with their descriptions and "
			    "exit\n";

/* Besides its connections a worker needs files for database, storage and itself. */
constexpr int OTHER_FILES = 500;

int main(int argc, char **argv)
{
	long files;

	if (argc >= 2 && strcmp(argv[1], MARKDOWN_CHILD_ARG) == 0)
		return markdown_child_main(argc == 2);
	process_begin();
	process_tune_malloc(2);
	settings_load(argc, argv, BY_GATEWAY, USAGE, gateway_check_settings);
	process_log_open(settings()->gateway_name);
	files = process_raise_file_limit();
	if (files < settings()->gateway_connections + OTHER_FILES)
		log_warn("the open file limit is too low for gateway.connections",
			 "limit=%ld connections=%lld", files,
			 (long long)settings()->gateway_connections);
	if (api_params_load() < 0)
		return 1;
	gateway_confine_parent();
	return parent_run();
}
