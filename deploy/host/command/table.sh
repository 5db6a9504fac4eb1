# shellcheck shell=bash
# The table of the subcommands that manage a host. The client merges it with its own table for the help, the man page
# and shell completion. Each entry is a synopsis, followed by tab-indented lines: a description, and the options and
# examples as in ../client/table.h. [ ] marks what is optional and … what may be repeated. A synopsis continues on a
# line that starts with two spaces.

# list_commands: prints SYNOPSIS|DESCRIPTION|DETAIL|…, one command per line
list_commands() {
	sed -z 's/\n  / /g; s/\n\t/|/g' <<'TABLE'
up [OPTION]…
	starts the registry, or applies new options to a running one; `packhouse up --help` lists the options
	$ up --port 5000
up --from DIR
	converts a registry created by deploy/up to the Debian package's service; the data stays in DIR
	--from the directory of the existing registry
	$ up --from /srv/packhouse/var
down [--purge]
	stops the registry until the next `packhouse up`; --purge also deletes all of its data
	--purge also delete the database, the layers and the settings; asks first, or needs --yes
	$ down
status
	shows processes, disks and problems, with a remedy for each problem; exits with 1 if there is a problem
	$ status --jq '.findings[].code'
refresh
	renews the generated certificate, and restarts processes with replaced libraries if no request will fail
	$ refresh
logs [PROCESS]… [--follow] [--problems] [--lines N]
	prints the latest log lines of the Packhouse processes, or of the named processes, in time order
	--follow print new lines as they are written
	--problems only warnings, errors and failed requests
	--lines how many lines to print (default 40)
	$ logs gateway-1 --problems
backup verify FROM [--identity FILE] [--set KEY=VALUE]… [--no-build] [--no-install] [--build-dir DIR]
	verifies a backup, including its layers; exits with 1 on failure, 2 if it is intact but omits layers
	--identity the age private key of an encrypted backup
	--set a setting of the bucket that has the backup
	$ backup verify /srv/backup
backup schedule [DIR] [--bucket] [--disks] [--no-disks] [--keep DAYS] [--recipient KEY]… [--unencrypted] [--off]
	takes a backup with these arguments, and repeats it every night; without arguments, shows the schedule
	--bucket store the backups in the registry's bucket
	--disks copy the layers even if a bucket or separate disks protect them, and even with --recipient
	--no-disks do not copy the layers
	--keep delete backups that are older (default: the directory's last value, or 7)
	--recipient encrypt the backups with this age public key (default: the destination's last keys)
	--unencrypted store all keys and the administrator's token in plain text, even in the bucket
	--off turn off the nightly backup
	$ backup schedule /srv/backup
backup [DIR] [--bucket] [--disks] [--no-disks] [--keep DAYS] [--recipient KEY]… [--unencrypted]
	backs up the registry to DIR, `-` (stdout) or the bucket; exits with 2 if DIR lacks layers that a restore needs
	--bucket store the backup in the registry's bucket
	--disks copy the layers even if a bucket or separate disks protect them, and even with --recipient
	--no-disks do not copy the layers
	--keep delete backups that are older (default: the directory's last value, or 7)
	--recipient encrypt the backup with this age public key (default: the destination's last keys)
	--unencrypted store all keys and the administrator's token in plain text, even in the bucket
	$ backup /srv/backup
restore FROM [--identity FILE] [--without-key] [--original] [--no-carry-over] [--port N]
  [--set KEY=VALUE]… [--no-build] [--no-install] [--build-dir DIR]
	restores the database and any missing configuration and layers; FROM is a directory, archive, `-` or bucket URL
	--identity the age private key of an encrypted backup
	--without-key restore a backup whose encryption key is lost
	--original replace the original registry, which no longer runs; otherwise a new machine gets a rehearsal
	--no-carry-over also undo the blocks, revocations and other removals of access since the backup
	--port the port of the restored registry
	--set a setting of the bucket that has the backup
	$ restore /srv/backup
invite [--keeper] [--site NAME] [--again] [--hours N] [--out FILE]
	prints an invitation to join; --keeper: with a keeper; --site: as a second site; --again: for a known host
	--keeper the new host also runs a keeper
	--site the new host belongs to this second site
	--again invite a host that has joined before
	--hours how long the invitation is valid
	--out write the invitation to a file
	$ invite --out invitation
join INVITATION [--disk DIR]… [--gateways N] [--name NAME] [--address ADDRESS] [OPTION]…
	adds this host to the registry that issued the invitation; also accepts the options of `packhouse up`
	--disk run a storage daemon in this directory
	--gateways how many gateways to run
	--name this host's name
	--address the address at which other hosts reach this one
	$ join invitation --disk /srv/disk1
leave [HOST]
	drains this host's disks and removes the host from the registry; to remove a dead or compromised host, pass HOST
	$ leave
nodes [ARGUMENT]…
	lists, admits, drains and removes storage daemons; `packhouse nodes --help` lists the subcommands
	$ nodes
bucket [ARGUMENT]…
	shows, tests, checks and detaches the bucket; `packhouse bucket --help` lists the subcommands
	$ bucket test
check [--sample N]
	checks the consistency of the database, and compares it with the replicas on the storage daemons
	--sample check only N of the 16,384 partitions
	$ check
sync [OPTION]…
	synchronizes the members, teams and repositories of organizations from a file, GitHub, GitLab or Gitea
	$ sync --file people.json --dry-run
adopt [--take-over] [--discard-newer]
	confirms a restored or failed-over database and re-enables writes; --take-over: even if a copy uses the bucket
	--take-over even if another copy of the registry uses the bucket
	--discard-newer even if it is a former primary; this discards all changes since the failover
	$ adopt
migrate [--dry-run]
	updates the database schema and the settings of its role, as `packhouse up` does
	$ migrate --dry-run
promote [--dry-run] [--force] [--storage N] [--disk DIR]…
	makes this second site the first; --dry-run lists the losses; --force: even if the first site is alive
	--force even if the first site is alive
	--storage how many storage daemons to start
	--disk run a storage daemon in this directory
	$ promote --dry-run
key [ARGUMENT]…
	lists, adds, rotates and revokes the cluster keys with which processes authenticate each other
	$ key rotate tokens
secrets [ACTION]
	shows whether stored secrets are encrypted; ACTION is rotate (adds a key), decrypt or encrypt
	$ secrets rotate
scanner database FILE
	imports a vulnerability database into this host's scanner, for closed networks; `-` is standard input
	$ scanner database vulnerabilities.tar.zst
TABLE
}

# print_usage [COMMAND]: the help of one host command or of all of them, for as long as there is no client
print_usage() {
	local commands
	if [ "${1-all}" != all ]; then
		commands=$(list_commands | grep -E "^$1( |\|)") ||
			die "there is no command $1 (\`packhouse help\` lists the commands)"
	else
		commands=$(list_commands)
		printf '%s\n\n' 'usage: packhouse [--dir DIR] COMMAND'
	fi
	awk -F '|' '{ printf "  %s\n        %s\n", $1, $2 }' <<<"$commands"
	cat <<-'TEXT'

		Global options:
		  --dir DIR  registry directory (default: $PACKHOUSE_DIR, else var/ in the clone,
		             else /var/lib/packhouse)
		  --json     print the result as JSON
		  --jq EXPR  filter that JSON with a jq expression
		  --yes      do not ask for confirmation
	TEXT
}

# complete_words WORD…: prints the candidates for the last word, for shell completion
complete_words() {
	! find_client || (run_client complete "$@")
	case ${*:1:$#-1} in
	logs*) list_logs | sed 's/^metadb$/&\nkeeper/' ;;
	up | 'up '* | join*) grep -oE -- '--[a-z-]+' <<<"$up_options" ;;
	*) # the subcommands in the help of packhouse-metadb
		local found name synopsis
		[ $# -eq 2 ] && find_command "$1" && found=$(find_program packhouse-metadb 2>/dev/null) || return 0
		"$found" "$1" --help 2>/dev/null | awk '/^  [a-z]/ && $2 ~ /^[a-z]+$/ { print $2 }' || true
		;;
	esac
}
