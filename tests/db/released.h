/* Loads the database dumps of released versions, released/NUMBER.sql.gz. */
#pragma once

/* Fills the empty database with what the released schema of that number held. */
void released_load(const char *url, int number);
