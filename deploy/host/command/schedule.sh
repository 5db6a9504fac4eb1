# shellcheck shell=bash
# `packhouse backup schedule`, and the record of backups for the list of problems.

# The command of packhouse-backup.service; its timer starts only if this file exists. Root runs it, so it must be
# outside the registry's directory.
schedule_file=/etc/systemd/system/packhouse-backup.command

# record_backup IN_BUCKET TIME HAS_LAYERS: the first and last are yes or no. The database decides whether a backup
# without layers is complete. That of an older release lacks one or both functions.
record_backup() {
	run_query "SELECT backup_record('$1', '$protection' = 'encrypted', '$2')" &>/dev/null
	[ "$3" != yes ] || run_query "SELECT backup_record_layers('$1')" &>/dev/null
	return 0
}

# quote_words WORD…: for any POSIX shell. It adds no backslash, which versions of cron treat differently.
quote_words() {
	local word quoted=()
	for word; do
		[[ $word != *[!A-Za-z0-9/._+@%=,-]* ]] || word="'${word//\'/\'\"\'\"\'}'"
		quoted+=("$word")
	done
	echo "${quoted[*]}"
}

# take_first_backup ARGUMENT…: exits unless it succeeds. Verification would need the private key of an encrypted one.
take_first_backup() {
	local status=0 destination=$1
	[[ $1 = /* || -z ${flag[bucket]-} ]] || destination=bucket
	(choose_protection "$destination"; require_recipient) || status=1
	((status != 0)) || "$0" --dir "$dir" backup "$@" >&2 || status=$?
	if [[ $status = 0 && $1 = /* && ! -e $(list_backups "$1" | tail -n 1)/config.tar.age ]]; then
		"$0" --dir "$dir" backup verify "$1" >&2 || (($? == 2)) || status=1 # 2: intact, but without layers
	fi
	((status != 0)) || return 0
	say "$program: the schedule was not changed; correct the error above, and repeat the command"
	exit $status
}

# start_schedule COMMAND
start_schedule() {
	install_file $schedule_file 0644 root:root <<<"$1"
	systemctl start packhouse-backup.timer && systemctl --quiet is-active packhouse-backup.timer ||
		die "the timer did not start: see \`systemctl status packhouse-backup.timer\`"
	settle_account
	settle_postgres
	query_registry "SELECT problem_dismiss(NULL, 'backup_old', NULL)" >/dev/null # no longer left to another tool
	[ ! -e /etc/cron.d/packhouse-backup ] || say "$program: warning: delete /etc/cron.d/packhouse-backup if the" \
		"timer replaces it, because two backups cannot run at once"
}

show_schedule() {
	local command
	if [ ! -e $schedule_file ]; then
		answer='{"scheduled":false}'
		show_done "No backup is scheduled."
		return
	fi
	command=$(<$schedule_file)
	systemctl --quiet is-active packhouse-backup.timer || die "packhouse-backup.timer is not active, so" \
		"\`$command\` does not run: start the registry, and see \`systemctl status packhouse-backup.timer\`"
	answer=$(jq -nc --arg command "$command" '{scheduled: true, $command}')
	show_done "This command runs every night at 3:00, and \`journalctl -u packhouse-backup\` has its log:" \
		$'\n '"$command"
}

backup_schedule() {
	local word command arguments=()
	[ "${1-}" != - ] || usage_error "a scheduled backup cannot write to a pipe"
	[ $# = 0 ] || arguments[0]=$(absolute_path "$1") || exit
	for word in "${options_given[@]}"; do
		[[ $word = --@(dir=*|json|yes|off) ]] || arguments+=("$word")
	done
	if [ ${#arguments[@]} -gt 0 ]; then
		[ -z "${flag[off]-}" ] || usage_error "--off takes no other arguments"
		command=$(quote_words "$root/deploy/packhouse" --dir "$dir" backup "${arguments[@]}")
		[[ $command != *[[:cntrl:]\\]* ]] || usage_error "a path has a backslash or a control character"
		take_first_backup "${arguments[@]}"
		if ! has_units; then
			command="0 3 * * * ${command//%/\\%}"
			answer=$(jq -nc --arg cron "$command" '{scheduled: false, $cron}')
			say "Nothing is scheduled yet, because systemd does not run this registry. Add this line with" \
				"\`crontab -e\`:"
			show_done "$command"
			return
		fi
		start_schedule "$command"
	elif ! has_units; then
		die "only a registry that systemd runs has a timer; \`crontab -l\` lists your cron jobs," \
			"and \`packhouse backup schedule DIR\` prints a new one"
	elif [ -n "${flag[off]-}" ]; then
		durably rm -f $schedule_file && systemctl stop packhouse-backup.timer || die "cannot turn off the timer"
	fi
	show_schedule
}
