/* Tests whether the disk as a whole works, with a page that holds no data. */
#include "storage/chunkstore/chunkstore_private.h"

/* A disk that is full, or a process that is short of resources, has not failed. */
static int disk_error(int rc)
{
	return rc == -ENOSPC || rc == -EDQUOT || rc == -EMFILE || rc == -ENFILE || rc == -ENOMEM
		       ? 0
		       : rc;
}

struct disk_test disk_test(struct disk *d)
{
	int written = d->ops->probe(d, true), read = d->ops->probe(d, false);

	/* The contents are undefined after a failed write. */
	if (read == ERR_CORRUPT && written < 0)
		read = 0;
	return (struct disk_test){disk_error(written), disk_error(read)};
}

bool disk_fails_reads(struct disk *d)
{
	return disk_error(d->ops->probe(d, false)) < 0;
}

struct disk_test chunkstore_probe(struct chunkstore *s)
{
	struct disk_test test = disk_test(s->disk);

	if (s->probe_failed && test.read == 0)
		s->recheck_now = true;
	s->probe_failed = test.read < 0;
	return test;
}
