/* Checks settings that are valid each by itself but do not work together. For
 * settings_load(). */
#pragma once

/* For all subcommands: database.url is set and readable. */
void keeper_check_database(void);
/* Of `serve`, too. */
void keeper_check_settings(void);
