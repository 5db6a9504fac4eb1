/*
 * Describes a webhook event in one sentence. The templates are those of the web UI's audit log
 * and problem list, whose JSON files are embedded in the keeper.
 */
#include <ctype.h>
#include <pthread.h>
#include <string.h>

#include "metadb/keeper/chat/chat.h"
#include "metadb/problems/detail.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"

constexpr int LISTED_MAX = 3;

extern const unsigned char ui_audit_en[], ui_audit_zh[], ui_problem_text_zh[];
static json_t *audit_en, *audit_zh, *problem_text_zh;

struct event {
	struct arena *arena;
	json_t *payload;
	bool chinese;
};

static const char *text_of(const json_t *object, const char *key)
{
	return json_string_value(json_object_get(object, key)) ?: "";
}

static bool is(const json_t *object, const char *key, const char *value)
{
	return strcmp(text_of(object, key), value) == 0;
}

static void parse_templates(void)
{
	audit_en = json_loads((const char *)ui_audit_en, 0, NULL);
	audit_zh = json_loads((const char *)ui_audit_zh, 0, NULL);
	problem_text_zh = json_loads((const char *)ui_problem_text_zh, 0, NULL);
}

/* Returns file[group][key], or NULL. */
static const json_t *find_template(const json_t *file, const char *group, const char *key)
{
	return json_object_get(json_object_get(file, group), key);
}

static const char *value_text(struct arena *a, const json_t *value)
{
	const char *text = json_string_value(json_array_get(value, 0) ?: value);

	if (json_is_integer(value))
		return arena_printf(a, "%lld", json_integer_value(value));
	for (size_t i = 1; text != NULL && i < json_array_size(value) && i <= LISTED_MAX; i++) {
		const char *next = json_string_value(json_array_get(value, i));

		text = arena_printf(a, "%s, %s", text, i < LISTED_MAX && next ? next : "…");
	}
	return text;
}

/* Replaces each {name}. Returns NULL if the template or one of its values is missing. */
static const char *fill(struct arena *a, const char *template, const json_t *values)
{
	const char *open = strchr(template ?: "", '{'), *close = strchr(open ?: "", '}');
	const char *value, *rest;

	if (close == NULL)
		return template;
	value = value_text(a, json_object_getn(values, open + 1, (size_t)(close - open - 1)));
	rest = fill(a, close + 1, values);
	if (value == NULL || rest == NULL)
		return NULL;
	return arena_printf(a, "%.*s%s%s", (int)(open - template), template, value, rest);
}

/* `values` comes from hook_chat_values(). */
static const char *describe_change(const struct event *e, const json_t *values)
{
	const json_t *file = e->chinese ? audit_zh : audit_en;
	const char *key = text_of(values, "sentence"), *dot = strchr(key, '.');
	const char *other =
		e->chinese ? "更改了 {target}（{action}）" : "changed {target} ({action})";
	struct arena *a = e->arena;
	const char *template = json_string_value(
		find_template(file, "sentences", key)
			?: find_template(file, "sentences", dot ? dot + 1 : key));

	return arena_printf(a, "%s %s", fill(a, "{actor}", values) ?: text_of(file, "itself"),
			    fill(a, template, values) ?: fill(a, other, values) ?: key);
}

static const char *problem_label(const struct event *e, const json_t *problem)
{
	if (is(e->payload, "action", "closed"))
		return e->chinese ? "已停止跟踪，但未确认修复："
				  : "No longer tracked, but not known to be fixed: ";
	if (is(e->payload, "reason", "removed"))
		return e->chinese ? "已通过移除或停用解决："
				  : "Resolved by removal or deactivation: ";
	if (is(e->payload, "action", "resolved"))
		return e->chinese ? "已解决：" : "Resolved: ";
	if (is(e->payload, "action", "escalated"))
		return e->chinese ? "问题加重：" : "Getting worse: ";
	if (is(problem, "severity", "critical"))
		return e->chinese ? "严重：" : "Critical: ";
	return e->chinese ? "警告：" : "Warning: ";
}

static const char *describe_problem(const struct event *e, const json_t *problem)
{
	const json_t *details = json_object_get(problem, "details");
	const char *code = text_of(problem, "code"), *summary = text_of(problem, "summary");
	const char *detail = json_string_value(json_array_get(details, 0)) ?: "";
	struct arena *a = e->arena;

	if (e->chinese) {
		json_t *parsed = arena_own_json(a, problem_detail_parse(code, detail));
		const json_t *texts = find_template(problem_text_zh, "problems", code);
		const char *template = json_string_value(find_template(
			problem_text_zh, "details", text_of(parsed, "message_code")));

		summary = json_string_value(json_array_get(texts, 0)) ?: summary;
		detail = fill(a, template, json_object_get(parsed, "message_params")) ?: detail;
	}
	if (is(e->payload, "action", "resolved")) /* the details no longer apply */
		detail = "";
	if (*detail != '\0')
		detail = arena_printf(a, e->chinese ? "（%s%s）" : " (%s%s)", detail,
				      json_array_size(details) > 1 ? "; …" : "");
	return arena_printf(a, "%s%s%s", problem_label(e, problem), summary, detail);
}

/* These also separate the labels of a domain name (RFC 3490). */
static bool is_wide_dot(const char *at)
{
	return strncmp(at, "。", 3) == 0 || strncmp(at, "．", 3) == 0 ||
	       strncmp(at, "｡", 3) == 0;
}

/*
 * Replaces the characters that can form markup, a mention or a link with similar ones, because
 * the services have no common escape, and some link bare domains and @names regardless.
 * Versions and times stay intact, but IP addresses do not. The result is cut to
 * CHAT_SENTENCE_MAX.
 */
static const char *neutralize(struct arena *a, const char *text)
{
	char out[CHAT_SENTENCE_MAX], escape[ESCAPE_MAX], *end = out;
	const char *at = text;
	int dots = 0; /* in the current number */

	for (size_t len; *at != '\0' && end < out + sizeof(out) - 8; at += len) {
		bool in_number = at > text && isdigit((unsigned char)at[-1]) &&
				 isdigit((unsigned char)at[1]);
		bool joins = at[1] != ' ' && at[1] != '\0';

		len = escape_char(at, strnlen(at, 4), escape);
		dots = *at == '.' ? dots + 1 : isdigit((unsigned char)*at) ? dots : 0;
		if (*escape != '\0') {
			*end++ = ' ';
		} else if ((*at == '.' && joins && (!in_number || dots > 2)) ||
			   (is_wide_dot(at) && isalnum((unsigned char)at[3]))) {
			end = stpcpy(end, "\u2024");
		} else if (strchr("@#<>[]{}&*_~|\\", *at) ||
			   (*at == ':' && joins && !in_number)) {
			/* The full-width form is at U+FEE0 plus the ASCII code. */
			end = stpcpy(end, *at < 0x60 ? "\xef\xbc" : "\xef\xbd");
			*end++ = (char)(0x80 | ((*at - 0x20) & 0x3f));
		} else if (*at != '`') {
			end = mempcpy(end, at, len);
		}
	}
	return arena_printf(a, "%.*s%s", (int)(end - out), out, *at != '\0' ? "…" : "");
}

struct chat_text chat_describe(struct arena *a, const struct hook_message *m)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct event e = {a, arena_own_json(a, json_loads(m->payload, 0, NULL)),
			  strcmp(m->language, "zh") == 0};
	const json_t *problem = json_object_get(e.payload, "problem");
	const json_t *values = json_object_get(e.payload, "chat");
	const char *link = text_of(problem ?: values, "html_url");
	const char *text = e.chinese ? "这是一条测试消息" : "This is a test message";

	pthread_once(&once, parse_templates);
	if (strcmp(m->event, "ping") != 0)
		text = problem ? describe_problem(&e, problem) : describe_change(&e, values);
	/* Bots that require a keyword can use the prefix. */
	text = arena_printf(a, e.chinese ? "Packhouse：%s。" : "Packhouse: %s.", text);
	return (struct chat_text){neutralize(a, text),
				  *link != '\0' && strlen(link) <= CHAT_LINK_MAX ? link
										 : m->origin,
				  e.chinese ? "查看" : "Open"};
}
