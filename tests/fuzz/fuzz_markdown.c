/* The Markdown conversion, without its child process. The output must be a valid JSON string.
 */
#include <cmark-gfm.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "gateway/text/markdown.h"
#include "proto/base/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), *html;
	size_t len;

	/* The gateway takes the text from a JSON string. */
	if (utf8_valid(text)) {
		FILE *in = fmemopen(text, strlen(text), "r"),
		     *out = open_memstream(&html, &len);

		assert(in != NULL && out != NULL);
		markdown_convert(cmark_get_arena_mem_allocator(), in, out);
		cmark_arena_reset();
		fclose(in);
		fclose(out);
		assert(strlen(html) == len && utf8_valid(html));
		free(html);
	}
	free(text);
	return 0;
}
