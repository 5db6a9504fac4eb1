/* Loads the database dumps of released versions, released/RELEASE.sql.gz. */
#pragma once

/* Fills the empty database with the dump of a release, such as "0.1.0". */
void released_load(const char *url, const char *release);
