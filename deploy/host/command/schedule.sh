# shellcheck shell=bash
# Records backups for the list of problems.

# record_backup IN_BUCKET TIME HAS_LAYERS: the first and last are yes or no. The database decides whether a backup
# without layers is complete. That of an older release lacks one or both functions.
record_backup() {
	run_query "SELECT backup_record('$1', '$protection' = 'encrypted', '$2')" &>/dev/null
	[ "$3" != yes ] || run_query "SELECT backup_record_layers('$1')" &>/dev/null
	return 0
}
