/*
 * The `traceparent` header (W3C Trace Context), which links the gateway's log lines to a
 * distributed trace.
 */
#pragma once

struct traceparent {
	char trace_id[33];  /* of the whole trace */
	char parent_id[17]; /* of the caller's span */
};

/* Returns false if the header is missing (NULL) or invalid. It is then ignored. */
bool traceparent_parse(const char *text, struct traceparent *out);
