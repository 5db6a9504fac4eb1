/* The language of a browser, and plain-text responses in that language. */
#pragma once

struct request;

/* Returns the language of the UI for this request: "en" or "zh". */
const char *web_language(struct request *rq);
/* Returns the HTML of a page with additional elements in its head, and adds a page's headers.
 */
const char *web_page_html(struct request *rq, const char *script, const char *head);
/* Translates a browser's unsent plain-text response, if its message has a code, and turns the
 * error of a sign-in or of maintenance mode into a page. */
void web_translate_message(struct request *rq);
