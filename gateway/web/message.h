/* The language of a browser, and plain-text responses in that language. */
#pragma once

struct request;

/* Returns the language of the UI for this request: "en" or "zh". */
const char *web_language(struct request *rq);
/* Translates a browser's unsent plain-text response, if its message has a code. */
void web_translate_message(struct request *rq);
