/* Position of a record in the log. */
#pragma once

#include <stdint.h>

struct log_position {
	uint64_t segment;
	uint64_t offset;
};

static inline bool log_position_equal(const struct log_position *a,
				      const struct log_position *b)
{
	return a->segment == b->segment && a->offset == b->offset;
}
