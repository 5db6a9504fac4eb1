/* Settings: sources and their order, how people write values, and messages that say what to do.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/spelling.h"
#include "proto/settings/report.h"
#include "proto/settings/rows.h"
#include "proto/settings/settings.h"

static void load_bytes(const char *bytes, size_t len, const char *flag, settings_check *check)
{
	char name[] = "/tmp/packhouse-settings-XXXXXX", path[32];
	int fd = mkstemp(name);
	char *argv[] = {(char *)"test", (char *)"--config", path, (char *)flag, NULL};

	assert_true(fd >= 0);
	unlink(name); /* a setting that is refused ends the process */
	snprintf(path, sizeof(path), "/dev/fd/%d", fd);
	assert_int_equal(write(fd, bytes, len), len);
	settings_load(flag == NULL ? 3 : 4, argv, BY_ALL, "usage", check);
	close(fd);
}

static void load(const char *file_text, const char *flag)
{
	load_bytes(file_text, strlen(file_text), flag, NULL);
}

/* In a process of its own: its status, and what it says. */
static int refused(const char *bytes, size_t len, const char *flag, settings_check *check,
		   char said[4096])
{
	int ends[2], status;
	size_t used = 0;
	ssize_t n;
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	pid = fork();
	if (pid == 0) {
		dup2(ends[1], STDERR_FILENO);
		dup2(open("/dev/null", O_WRONLY), STDOUT_FILENO);
		load_bytes(bytes, len, flag, check);
		_exit(0);
	}
	close(ends[1]);
	while ((n = read(ends[0], said + used, 4095 - used)) > 0)
		used += (size_t)n;
	said[used] = '\0';
	close(ends[0]);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return WEXITSTATUS(status);
}

static void assert_said(const char *said, const char *words)
{
	if (strstr(said, words) == NULL)
		fail_msg("no \"%s\" in: %s", words, said);
}

static void later_sources_win(void **)
{
	load("", NULL);
	assert_int_equal(settings()->gateway_port, 5000);
	load("# a comment\n gateway.port = 6000 \n", NULL);
	assert_int_equal(settings()->gateway_port, 6000);
	setenv("PACKHOUSE_GATEWAY_PORT", "6001", 1);
	load("gateway.port = 6000\n", NULL);
	assert_int_equal(settings()->gateway_port, 6001);
	load("gateway.port = 6000\n", "--gateway.port=6002");
	assert_int_equal(settings()->gateway_port, 6002);
	unsetenv("PACKHOUSE_GATEWAY_PORT");
}

static void foreign_variables_are_left_alone(void **)
{
	setenv("PACKHOUSE_URL", "http://localhost", 1);
	/* Kubernetes sets it beside a service "packhouse-gateway". */
	setenv("PACKHOUSE_GATEWAY_PORT", "tcp://10.0.0.1:5000", 1);
	load("", NULL);
	assert_int_equal(settings()->gateway_port, 5000);
	unsetenv("PACKHOUSE_URL");
	unsetenv("PACKHOUSE_GATEWAY_PORT");
}

static void units_and_limits(void **)
{
	char why[256];

	load("", NULL);
	assert_int_equal(settings_set("storage.segment_size", "16M", why, sizeof(why)), 0);
	assert_int_equal(settings()->storage_segment_size, 16 << 20);
	assert_int_equal(settings_set("gateway.blob_max", "20Gi", why, sizeof(why)), 0);
	assert_int_equal(settings()->gateway_blob_max, 20LL << 30);
	assert_int_equal(settings_set("gateway.head_timeout", "2m", why, sizeof(why)), 0);
	assert_int_equal(settings()->gateway_head_timeout, 120000);
	assert_int_equal(settings_set("gateway.head_timeout", "20", why, sizeof(why)),
			 ERR_SYNTAX);
	assert_non_null(strstr(why, "500ms"));
	assert_int_equal(settings_set("gateway.port", "0", why, sizeof(why)), ERR_LIMIT);
	assert_non_null(strstr(why, "from 1 to 65535"));
	assert_int_equal(settings_set("gateway.port", "5k", why, sizeof(why)), ERR_SYNTAX);
	assert_int_equal(settings_set("gateway.port", "-5", why, sizeof(why)), ERR_SYNTAX);
	assert_int_equal(
		settings_set("storage.segment_size", "99999999999999G", why, sizeof(why)),
		ERR_LIMIT);
	assert_int_equal(settings_set("no.such", "1", why, sizeof(why)), ERR_NOT_FOUND);
}

/* What --dump prints for a line of a file. */
static void assert_taken(const char *line, const char *printed)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	char wanted[256];

	load(line, NULL);
	settings_dump(out);
	fclose(out);
	snprintf(wanted, sizeof(wanted), "\n%s\n", printed);
	if (strstr(text, wanted) == NULL)
		fail_msg("%s does not become %s", line, printed);
	free(text);
}

static void clear_spellings_are_taken(void **)
{
	static const char *const rows[][2] = {
		{"log.level = INFO", "log.level = info"},
		{"Gateway.Port = 5001 # main", "gateway.port = 5001"},
		{"gateway.port=5001#main", "gateway.port = 5001"},
		{"gateway.port: \"5001\"", "gateway.port = 5001"},
		{"PACKHOUSE_GATEWAY_PORT='5001'", "gateway.port = 5001"},
		{"\xc2\xa0gateway.port\xc2\xa0=\xc2\xa0"
		 "5001\xc2\xa0",
		 "gateway.port = 5001"},
		{"gateway.trusted-proxies = 10.0.0.0/8 ::1",
		 "gateway.trusted_proxies = 10.0.0.0/8 ::1"},
		{"gateway.bind = localhost", "gateway.bind = 127.0.0.1,::1"},
		{"gateway.bind = 0.0.0.0 [::]", "gateway.bind = 0.0.0.0,::"},
		{"gateway.private = localhost:9100", "gateway.private = 127.0.0.1:9100"},
		{"gateway.public_url = HTTPS://r.example # main",
		 "gateway.public_url = https://r.example"},
		{"gateway.cors_origins = HTTPS://UI.example/ # ours",
		 "gateway.cors_origins = https://ui.example"},
		{"gateway.blob_max = 20 GB", "gateway.blob_max = 20G"},
		{"gateway.manifest_max = 2mib", "gateway.manifest_max = 2M"},
		{"gateway.manifest_max = 1.5 M", "gateway.manifest_max = 1536K"},
		{"gateway.head_timeout = 5 min", "gateway.head_timeout = 5m"},
		{"gateway.head_timeout = 1m30s", "gateway.head_timeout = 90s"},
		{"gateway.session_life = 2 Weeks", "gateway.session_life = 14d"},
		{"gateway.http2 = No", "gateway.http2 = off"},
		{"database.pooled = true", "database.pooled = on"},
		{"database.url = postgresql://u:a #b@h/d # main",
		 "database.url = postgresql://u:a #b@h/d"},
		{"database.url = host=/run password='a #b'",
		 "database.url = host=/run password='a #b'"},
		{"storage.zone = \"rack #3\" # left", "storage.zone = rack #3"},
		{"; gateway.port = 1", "gateway.port = 5000"},
	};

	for (size_t i = 0; i < countof(rows); i++)
		assert_taken(rows[i][0], rows[i][1]);
}

static void slips_are_named_with_what_is_right(void **)
{
	static const char *const rows[][2] = {
		{"\ngateway.prot = 1", ":2: unknown setting gateway.prot; did you mean "
				       "gateway.port?"},
		{"storage.minfree = 1G", "did you mean storage.min_free?"},
		{"[gateway]", "write the full key, as in gateway.port = 5000"},
		{"gateway port 5", "expected `key = value`"},
		{"gateway.port =", "gateway.port is empty: expected an integer"},
		{"gateway.port = 5,000",
		 "expected an integer, for example gateway.port = 5000"},
		{"gateway.head_timeout = 5M", "expected a duration with a unit"},
		{"gateway.http2 = maybe", "expected on or off"},
		{"log.level = loud", "expected debug, info, warn or error"},
		{"gateway.bind = 0.0.0.0:80", "without a port, such as 0.0.0.0"},
		{"gateway.bind = r.example", "r.example is not a numeric address"},
		{"gateway.private = 127.0.0.1", "the port is missing"},
		{"gateway.trusted_proxies = 10.0.0.0/33", "must be a number up to 32"},
		{"gateway.trusted_proxies = 10.0.0.5/8", "use 10.0.0.0/8 for the network"},
		{"gateway.public_url = r.example", "https:// or http:// is missing"},
		{"gateway.public_url = https://u@r.example", "only a scheme, host and port"},
		{"storage.advertise = ::", "a specific address of this machine"},
		{"storage.private = 127.0.0.1:1,x:2", "expected a numeric address and a port"},
		{"gateway.private = *:70000", "expected a numeric address and a port"},
		{"storage.name = a b", "a name without spaces"},
		{"cluster.daemons = a,b,a", "a is listed twice"},
		{"keeper.announce = 127.0.0.1:0", "cannot connect to port 0"},
		{"keeper.announce = keeper.example", "an address or host name and a port"},
		{"keeper.announce = 10.0.0.256:7000", "an address or host name and a port"},
		{"keeper.announce = tcp://keeper:7000", "not a URL"},
	};
	char said[4096];

	for (size_t i = 0; i < countof(rows); i++) {
		assert_int_equal(refused(rows[i][0], strlen(rows[i][0]), NULL, NULL, said), 2);
		assert_said(said, rows[i][1]);
	}
	assert_int_equal(refused("", 0, "--gateway.port", NULL, said), 2);
	assert_said(said, "flag --gateway.port: a value is required");
	assert_int_equal(refused("", 0, "serve", NULL, said), 2);
	assert_said(said, "serve: unexpected argument");
	setenv("PACKHOUSE_GATEWAY_PORT", "many", 1);
	assert_int_equal(refused("", 0, NULL, NULL, said), 2);
	assert_said(said, "environment, PACKHOUSE_GATEWAY_PORT: gateway.port = many: expected");
	unsetenv("PACKHOUSE_GATEWAY_PORT");
}

static void a_comment_that_stays_in_a_value_is_reported(void **)
{
	static const char *const lines[] = {
		"storage.dir = /srv/a # disk",
		"storage.dir = /srv/a\t# disk",
		"storage.zone = left\xc2\xa0# rack",
		"storage.zone =# none",
		"database.url = host=db # main",
		"database.url = postgresql://db/x\t# main",
		"database.url = postgresql://db/x # ask ops@example.org"};
	static const char CLEAR[] =
		"storage.dir = \"/srv/a\" # disk\nstorage.zone = rack#3\n"
		"database.url = postgresql://db/x # main\nlog.level = info # all";
	char said[4096];

	for (size_t i = 0; i < countof(lines); i++) {
		assert_int_equal(refused(lines[i], strlen(lines[i]), NULL, NULL, said), 0);
		assert_said(said, "the # and the text after it are part");
	}
	assert_int_equal(refused(CLEAR, strlen(CLEAR), NULL, NULL, said), 0);
	assert_string_equal(said, "");
}

static void doubts_are_told_and_refuse_nothing(void **)
{
	static const char TEXT[] = "gateway.port = 1\nstorage.zone = rack #3\ngateway.port = 2";
	char said[4096];

	setenv("PACKHOUSE_GATEWAY_PROT", "1", 1);
	assert_int_equal(refused(TEXT, strlen(TEXT), NULL, NULL, said), 0);
	assert_said(said, "storage.zone = rack #3: the # and the text after it are part");
	assert_said(said, ":3: gateway.port is also set in");
	assert_said(said, "PACKHOUSE_GATEWAY_PROT: ignored because it is not a setting");
	unsetenv("PACKHOUSE_GATEWAY_PROT");
}

static void a_password_is_in_no_message(void **)
{
	static const char TEXT[] = "database.url = secret";
	char said[4096];

	assert_int_equal(refused(TEXT, strlen(TEXT), "--database.url", NULL, said), 2);
	assert_null(strstr(said, "secret"));
}

static void check_port(void)
{
	if (settings()->gateway_port < 1024)
		settings_wrong("gateway.port", "it is below %d", 1024);
}

/* A start and --check run the same. */
static void a_program_checks_its_own(void **)
{
	char said[4096], again[4096];

	assert_int_equal(refused("gateway.port = 80", 17, NULL, check_port, said), 2);
	assert_said(said, ":1: gateway.port = 80: it is below 1024\n");
	assert_int_equal(refused("gateway.port = 80", 17, "--check", check_port, again), 2);
	assert_said(again, ":1: gateway.port = 80: it is below 1024\n");
	assert_int_equal(refused("gateway.port = 80", 17, "--dump", check_port, again), 0);
	assert_int_equal(refused("", 0, "--check", check_port, again), 0);
	assert_string_equal(again, "");
}

static void files_of_all_editors_are_read(void **)
{
	static const char marked[] = "\xef\xbb\xbfgateway.port = 5001\r\nlog.level = warn\r\n";
	static const char latin[] = "gateway.port = 5001\n# f\xfcr uns\n";
	char wide[2 * sizeof(marked)] = "\xff\xfe", said[4096];
	size_t len = 2;

	load(marked, NULL);
	assert_int_equal(settings()->gateway_port, 5001);
	assert_string_equal(settings()->log_level, "warn");
	for (const char *c = marked + 3; *c != '\0'; c++) {
		wide[len++] = *c;
		wide[len++] = '\0';
	}
	load("", NULL);
	load_bytes(wide, len, NULL, NULL);
	assert_int_equal(settings()->gateway_port, 5001);
	assert_int_equal(refused(latin, strlen(latin), NULL, NULL, said), 2);
	assert_said(said, "line 2, byte 4: 0xFC is not UTF-8");
}

static void dump_can_be_read_again(void **)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	load("gateway.port = 7000\nstorage.zone = a b\ngateway.name = \" 'x\"\n", NULL);
	settings_dump(out);
	fclose(out);
	load("", NULL);
	assert_int_equal(settings()->gateway_port, 5000);
	load(text, NULL);
	assert_int_equal(settings()->gateway_port, 7000);
	assert_string_equal(settings()->storage_zone, "a b");
	assert_string_equal(settings()->gateway_name, " 'x");
	free(text);
}

static void dump_has_every_setting_in_the_order_of_tiers(void **)
{
	enum setting_tier previous = SETTING_COMMON;
	size_t len = 0, count = 0;
	char *text = NULL;
	FILE *out = open_memstream(&text, &len);

	settings_dump(out);
	fclose(out);
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
		const struct setting_row *row;

		if (*line == '#' || *line == '\0')
			continue;
		row = setting_row_find(strsep(&line, " "));
		assert_non_null(row);
		assert_true(row->tier >= previous);
		previous = row->tier;
		count++;
	}
	assert_int_equal(count, SETTING_ROW_COUNT);
	free(text);
}

static void help_has_the_common_settings_of_the_program(void **)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	settings_print_help(out, BY_KEEPER);
	fclose(out);
	assert_said(text, "\n  keeper.audit_days ");
	assert_said(text, " Number of days for which the audit log is kept; `0` keeps it");
	assert_said(text, " Maximum number of PostgreSQL connections per process.\n");
	assert_said(text, "Helm chart:\n  pidfile, ");
	assert_null(strstr(text, "keeper.purge_chunks"));
	assert_null(strstr(text, "gateway.port"));
	free(text);
}

static void aliases_work_in_every_source(void **)
{
	assert_taken("storage.min_free = 1G", "storage.floor = 1G");
	setenv("PACKHOUSE_STORAGE_MIN_FREE", "2G", 1);
	assert_taken("storage.floor = 1G", "storage.floor = 2G");
	load("", "--storage.floor=3G");
	assert_int_equal(settings()->storage_floor, 3LL << 30);
	unsetenv("PACKHOUSE_STORAGE_MIN_FREE");
	load("gateway.token_life = 1h", "--gateway.token_ttl=5m");
	assert_int_equal(settings()->gateway_token_life, 300000);
}

static void both_spellings_in_one_source_are_reported(void **)
{
	static const char file[] = "storage.floor = 1G\nstorage.min_free = 2G\n";
	char said[4096];

	assert_int_equal(refused(file, strlen(file), NULL, NULL, said), 0);
	assert_said(said, ":2: storage.floor is also set in");
	assert_taken(file, "storage.floor = 2G");
	setenv("PACKHOUSE_STORAGE_FLOOR", "1G", 1);
	setenv("PACKHOUSE_STORAGE_MIN_FREE", "2G", 1);
	assert_int_equal(refused("", 0, NULL, NULL, said), 2);
	assert_said(
		said,
		"PACKHOUSE_STORAGE_MIN_FREE: PACKHOUSE_STORAGE_FLOOR also sets storage.floor");
	unsetenv("PACKHOUSE_STORAGE_FLOOR");
	unsetenv("PACKHOUSE_STORAGE_MIN_FREE");
}

static void names_are_unique_and_examples_are_valid(void **)
{
	char why[512];

	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];

		assert_ptr_equal(setting_row_find(row->key), row);
		assert_null(row->aliases[countof(row->aliases) - 1]);
		for (const char *const *alias = row->aliases; *alias != NULL; alias++)
			assert_ptr_equal(setting_row_find(*alias), row);
		if (row->example[0] != '\0' &&
		    setting_row_set(row, row->example, why, sizeof(why)) < 0)
			fail_msg("%s", why);
	}
}

static void peer_timeouts_scale_with_their_setting(void **)
{
	load("", NULL);
	assert_int_equal(peer_timeout_ms(20000), 20000);
	load("cluster.peer_timeout = 5m", NULL);
	assert_int_equal(peer_timeout_ms(20000), 2000000);
}

static void near_words(void **)
{
	assert_int_equal(spelling_distance("member", "members"), 1);
	assert_int_equal(spelling_distance("prot", "port"), 1);
	assert_int_equal(spelling_distance("Source-URL", "source_url"), 0);
	assert_int_equal(spelling_distance("", "abc"), 3);
	assert_int_equal(spelling_distance("kitten", "sitting"), 3);
	assert_true(spelling_close("repositries", "repositories"));
	assert_false(spelling_close("cat", "role"));
}

/* A layer may be as large as its chunks allow, and come as slowly as it likes. */
static void pushes_meet_no_limit_by_accident(void **)
{
	load("", NULL);
	assert_int_equal(settings()->gateway_blob_max,
			 settings()->gateway_blob_chunks * 4 * 1024 * 1024);
	assert_int_equal(settings()->gateway_upload_timeout, 0);
	assert_int_equal(settings()->gateway_token_life, 60 * 60 * 1000);
}

static void every_text_setting_is_secret_or_known_to_be_public(void **)
{
	static const char public[] =
		" log.level log.format database.serving_role site.name site.primary_url "
		"cluster.daemons cluster.keeper_keys keeper.hook_networks "
		"keeper.forge_networks keeper.bind keeper.announce keeper.open_bind "
		"keeper.storage_pods keeper.private storage.name storage.zone storage.host "
		"storage.bind storage.advertise storage.private bucket.url bucket.mode "
		"bucket.endpoint bucket.region bucket.addressing bucket.credentials "
		"bucket.credentials_url bucket.role bucket.redirect "
		"bucket.public_endpoint gateway.name gateway.bind gateway.storage_domain "
		"gateway.private gateway.public_url gateway.trusted_proxies "
		"gateway.proxy_headers gateway.cors_origins gateway.outgoing_proxy "
		"gateway.outgoing_no_proxy gateway.remote_networks scanner.url "
		"scanner.database_url ";

	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];
		char word[100];

		snprintf(word, sizeof(word), " %s ", row->key);
		if (row->kind == SETTING_KIND_TEXT && row->form != form_path &&
		    !setting_row_secret(row) && strstr(public, word) == NULL)
			fail_msg("the admin API shows %s: use form_secret, or list it here",
				 row->key);
	}
}

static void report_has_no_secrets(void **)
{
	char *report;

	load("database.url = postgresql://u:hunter2@db/p\n"
	     "database.direct_url = host=db password='a hunter2'\n"
	     "database.standby_url = postgresql://db/p?sslpassword=hunter2\n"
	     "database.read_urls = postgresql://a/p postgresql://u:hunter2@b/p\n"
	     "cluster.token = hunter2hunter2hunter2\n"
	     "gateway.outgoing_proxy = hunter2:hunter2@proxy:3128\n"
	     "bucket.credentials_url = http://agent/v2/hunter2\n"
	     "bucket.url = s3://layers/prod\n",
	     NULL);
	report = settings_report(BY_ALL);
	assert_null(strstr(report, "hunter2"));
	assert_non_null(strstr(report, "\ngateway.outgoing_proxy=http://***@proxy:3128\n"));
	assert_non_null(strstr(report, "\nbucket.url=s3://layers/prod\n"));
	free(report);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(later_sources_win),
		cmocka_unit_test(foreign_variables_are_left_alone),
		cmocka_unit_test(units_and_limits),
		cmocka_unit_test(clear_spellings_are_taken),
		cmocka_unit_test(slips_are_named_with_what_is_right),
		cmocka_unit_test(doubts_are_told_and_refuse_nothing),
		cmocka_unit_test(a_comment_that_stays_in_a_value_is_reported),
		cmocka_unit_test(a_password_is_in_no_message),
		cmocka_unit_test(a_program_checks_its_own),
		cmocka_unit_test(files_of_all_editors_are_read),
		cmocka_unit_test(dump_can_be_read_again),
		cmocka_unit_test(dump_has_every_setting_in_the_order_of_tiers),
		cmocka_unit_test(help_has_the_common_settings_of_the_program),
		cmocka_unit_test(aliases_work_in_every_source),
		cmocka_unit_test(both_spellings_in_one_source_are_reported),
		cmocka_unit_test(names_are_unique_and_examples_are_valid),
		cmocka_unit_test(peer_timeouts_scale_with_their_setting),
		cmocka_unit_test(every_text_setting_is_secret_or_known_to_be_public),
		cmocka_unit_test(report_has_no_secrets),
		cmocka_unit_test(near_words),
		cmocka_unit_test(pushes_meet_no_limit_by_accident),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
