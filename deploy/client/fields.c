/* Converts the values of options to JSON. */
#include "deploy/client/fields.h"

#include "deploy/client/http.h"
#include "proto/settings/rows.h"
#include "proto/settings/value.h"

/* Splits each value at commas and spaces, as the web UI does. */
static json_t *split_values(const json_t *values)
{
	json_t *list = pack("[]"), *value;
	size_t i;

	json_array_foreach(values, i, value)
		for (const char *text = json_string_value(value); *text != '\0';) {
			size_t len = strcspn(text, ", ");

			if (len > 0)
				json_array_append(list, pack("s%", text, len));
			text += len > 0 ? len : 1;
		}
	return list;
}

static json_t *field_value(const struct option_field *f, const char *text)
{
	bool none = equal(text, "none");
	int64_t size = 0;

	switch (f->kind) {
	case FIELD_LIST:
		return option_list(f->option);
	case FIELD_LIST_OR_NONE:
		return none ? pack("[]") : split_values(option_list(f->option));
	case FIELD_ON_OR_OFF:
	case FIELD_SWITCH:
		if (!has_word(f->kind == FIELD_SWITCH ? "yes on off" : "on off", text))
			usage_error("%s %s: expected on or off", f->option, text);
		return json_boolean(!equal(text, "off"));
	case FIELD_SIZE_OR_NONE:
		if (!none && setting_number_parse(SETTING_KIND_SIZE, text, &size) < 0)
			usage_error("%s %s: expected a size such as 50G (50 GiB), or none",
				    f->option, text);
		return none ? json_null() : pack("I", (json_int_t)size);
	case FIELD_FILE_OR_NONE:
		return none ? json_null() : pack("s", read_input(text));
	case FIELD_JSON_FILE_OR_NONE:
		return none ? json_null() : parse_json(read_input(text), text);
	case FIELD_SECRET_OR_NONE:
		return none ? json_null()
			    : pack("s", read_secret(text, format("Value of %s: ", f->option)));
	default:
		return none && f->kind == FIELD_TEXT_OR_NONE ? json_null() : pack("s", text);
	}
}

json_t *fields_from_options(const struct option_field *table)
{
	json_t *fields = pack("{}");

	for (const struct option_field *f = table; f->option != NULL; f++) {
		const char *text = f->kind == FIELD_TEXT_OR_EMPTY
					   ? arguments_find(&invocation.args, f->option)
					   : option(f->option);

		label_field(f->field, f->option);
		if (text != NULL)
			json_object_set(fields, f->field, field_value(f, text));
	}
	return fields;
}

json_t *changed_fields(const struct option_field *table)
{
	json_t *fields = fields_from_options(table);

	if (json_object_size(fields) == 0)
		usage_error("give at least one setting to change");
	return fields;
}
