/* Converts the result of a check to JSON. */
#include "metadb/keeper/repair/check.h"

struct line {
	const char *name;
	int64_t count;
	bool warning;
};
constexpr int LINES_MAX = ROW_CHECKS_MAX + 13;

static int collect(const struct check_report *r, struct line line[LINES_MAX])
{
	const struct server_state *s = &r->server;
	int n = 0;

	for (int i = 0; i < r->rows; i++)
		line[n++] = (struct line){r->row[i].name, r->row[i].count, false};
	line[n++] =
		(struct line){"privilege_that_the_serving_role_lacks", r->privileges, false};
	line[n++] = (struct line){"copy_missing", r->copy.missing, false};
	line[n++] = (struct line){"chunk_without_any_copy", r->copy.lost, false};
	line[n++] = (struct line){"copy_without_a_row", r->copy.garbage, false};
	line[n++] =
		(struct line){"copy_of_a_gen_that_was_never_given_out", r->copy.unknown, false};
	line[n++] = (struct line){"copy_at_a_node_that_is_no_member", r->copy.extra, false};
	line[n++] = (struct line){"postgresql_fsync_is_off", !s->fsync, false};
	line[n++] = (struct line){"postgresql_full_page_writes_is_off", !s->full_page_writes,
				  false};
	line[n++] = (struct line){"postgresql_is_not_the_adopted_one", !s->adopted, false};
	line[n++] =
		(struct line){"postgresql_is_older_than_storage_has_seen_it", s->behind, false};
	line[n++] = (struct line){"postgresql_has_no_synchronous_standby",
				  s->replicas >= 2 && !s->synchronous_standby, true};
	line[n++] = (struct line){"partition_owes_copies", s->under_replicated, true};
	line[n++] = (struct line){"leftover_access", r->leftovers.total, true};
	return n;
}

json_t *check_report_json(const struct check_report *r)
{
	json_t *checks = json_object(), *warnings = json_object();
	struct line line[LINES_MAX];
	int n = collect(r, line);
	json_int_t findings = 0;
	json_t *row;
	size_t index;

	json_array_foreach(r->leftovers.rows, index, row)
		json_object_del(row, "_total");
	for (int i = 0; i < n; i++) {
		json_object_set_new(line[i].warning ? warnings : checks, line[i].name,
				    json_integer(line[i].count));
		findings += line[i].warning ? 0 : line[i].count;
	}
	return json_pack("{sb sI sI sI sI so so sO*}", "clean", findings == 0, "findings",
			 findings, "epoch", (json_int_t)r->server.epoch, "partitions",
			 (json_int_t)r->copy.partitions, "copies", (json_int_t)r->copy.copies,
			 "checks", checks, "warnings", warnings, "leftover_access",
			 r->leftovers.rows);
}
