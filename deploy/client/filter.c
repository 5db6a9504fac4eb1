/* Evaluates the expression of --jq with libjq. */
#include "deploy/client/filter.h"

#include <jq.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/client/output.h"

static jq_state *program;
static const char *first_error;
static enum filter_input input;

/* Consumes the value, as the functions of libjq do. */
static struct slice text_of(jv value)
{
	jv string = jv_get_kind(value) == JV_KIND_STRING ? value : jv_dump_string(value, 0);
	size_t len = (size_t)jv_string_length_bytes(jv_copy(string));
	const char *text = arena_memdup(invocation.arena, jv_string_value(string), len);

	jv_free(string);
	return (struct slice){text, len};
}

static void record_error(void *, jv message)
{
	const char *text = text_of(message).data;

	first_error = or_else(first_error, format("%.*s", (int)strcspn(text, "\n"), text));
}

/* The response is the only input. */
static jv next_input(jq_state *, void *)
{
	return jv_invalid();
}

static void print_debug(void *, jv value)
{
	notice("%s", text_of(JV_ARRAY(jv_string("DEBUG:"), value)).data);
}

static void free_program(void)
{
	jq_teardown(&program);
}

/* A field that only some elements have is null in the others. */
static const char *field_selection(const char *list)
{
	return format("(%s | gsub(\" \"; \"\") / \",\") as $wanted | "
		      "([if type == \"array\" then .[] else . end | objects | keys[]] "
		      "| unique) as $known | "
		      "def selected: . as $all | $wanted | map({(.): $all[.]}) | add; "
		      "if $known == [] then . elif $wanted - $known != [] then "
		      "error(\"there is no field \\(($wanted - $known)[0]); "
		      "the fields are \\($known | join(\", \"))\") "
		      "elif type == \"array\" then map(selected) else selected end",
		      as_json(pack("s", list)));
}

/* Whether the expression is `.[]` or `.[].a.b`, alone or before a pipe. */
static bool reads_elements(const char *expression)
{
	const char *rest = expression + strspn(expression, " ");

	if (strncmp(rest, ".[]", strlen(".[]")) != 0 || strstr(rest, "halt") != NULL)
		return false;
	rest += strlen(".[]");
	if (*rest == '.')
		rest += strspn(rest, "._abcdefghijklmnopqrstuvwxyz");
	rest += strspn(rest, " ");
	return *rest == '\0' || (rest[0] == '|' && rest[1] != '=');
}

enum filter_input filter_input(void)
{
	return input;
}

void filter_compile(void)
{
	const char *expression = option("--jq"), *fields = option("--json-fields");
	struct arguments *args = &invocation.args;

	if (expression != NULL)
		input = reads_elements(expression) ? FILTER_ELEMENTS : FILTER_WHOLE;
	if (fields != NULL)
		expression =
			format("%s | %s", field_selection(fields), or_else(expression, "."));
	if (expression == NULL)
		return;
	/* syntax_parse() leaves room for two more options. */
	args->options[args->option_count++] = (struct given_option){"--json", "yes"};
	args->options[args->option_count++] = (struct given_option){"--jq", expression};
	if (program != NULL)
		return;
	if ((program = jq_init()) == NULL)
		fail("out of memory");
	atexit(free_program);
	jq_set_error_cb(program, record_error, NULL);
	/* libjq leaves these two callbacks uninitialized. */
	jq_set_input_cb(program, next_input, NULL);
	jq_set_debug_cb(program, print_debug, NULL);
	/* libjq needs these attributes to resolve `import` and `include`. */
	jq_set_attr(program, jv_string("JQ_LIBRARY_PATH"), jv_array());
	jq_set_attr(program, jv_string("JQ_ORIGIN"), jv_string("."));
	jq_set_attr(program, jv_string("PROGRAM_ORIGIN"), jv_string("."));
	if (!jq_compile(program, expression))
		fail("--jq: the expression is not valid: %s", or_else(first_error, expression));
}

/* The error that ended the program, or NULL. Consumes the last value of jq_next(). */
static const char *runtime_error(jv last)
{
	jv code, message;
	bool failed;

	if (jv_invalid_has_msg(jv_copy(last)))
		return text_of(jv_invalid_get_msg(last)).data;
	jv_free(last);
	if (!jq_halted(program))
		return NULL;
	code = jq_get_exit_code(program);
	failed = jv_get_kind(code) == JV_KIND_NUMBER && jv_number_value(code) != 0;
	jv_free(code);
	if (!failed)
		return NULL;
	message = jq_get_error_message(program);
	return jv_is_valid(message) ? text_of(message).data : "halt_error";
}

static void start_program(const char *json)
{
	jv value = jv_parse(json);

	if (!jv_is_valid(value))
		fail("--jq: the response is not JSON");
	jq_start(program, value, 0);
}

/* Consumes the last value of jq_next(), and fails if an error ended the program. */
static void end_program(jv last)
{
	const char *error = runtime_error(last);

	if (error == NULL)
		return;
	if (invocation.may_have_changed)
		set_hint("The command ran before the filter, so any changes that it made "
			 "remain.");
	fail("%s: %s", option("--json-fields") != NULL ? "--json-fields" : "--jq", error);
}

const char *filter_result(const char *json)
{
	jv value;

	start_program(json);
	if (jv_is_valid(value = jq_next(program)))
		return text_of(value).data;
	end_program(value);
	fail("the filter has no result");
}

void filter_print(const char *json)
{
	jv value;

	start_program(json);
	while (jv_is_valid(value = jq_next(program))) {
		struct slice text = text_of(value);

		print_text(text.len > 0 ? text : (struct slice){"\n", 1});
	}
	end_program(value);
}
