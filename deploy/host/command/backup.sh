# shellcheck shell=bash
# `packhouse backup`: saves the database, configuration and keys in a new directory per run. It also updates a copy
# of the layers that all runs share, unless they would survive the loss of a disk anyway. It restarts nothing.
#
#   DIR/2026-01-02T030000Z/  database.dump about.json packhouse.{options,env,ports} links tls/ keys/ SHA256SUMS
#   DIR/disks/storage-1/     a storage daemon's data directory (backup_disks.sh)
#
# An encrypted backup has other files (backup_secrets.sh).
#
# A backup is written to TIME.part. When its layers are durable, it gets the marker SHA256SUMS and then its final name.
# Earlier releases wrote no marker and no `format` in about.json, which distinguishes their backups from incomplete
# ones.

marker=SHA256SUMS
default_keep=7
layers=none # which layers this run has copied: none, some, all, bucket (all are there) or bucket_incomplete
omitted=    # why a backup to a directory lacks layers
needed=     # set if it is incomplete without them
incomplete= # set after a report that layers are missing or unprotected

# lock_registry [SECONDS]: keeps other commands from starting or stopping processes, until unlock_registry
lock_registry() {
	exec 9>>"$dir/.lock" || die "cannot write to $dir: run this command as the user who started the registry"
	flock -w "${1-0}" 9 || die "another $up or $down is running on $dir; wait until it has finished"
}

unlock_registry() {
	exec 9>&-
}

cp_options=() # for the backup's file system
scratch=() # temporary paths, deleted on exit
lease='' lease_pid=''
trap clean_up EXIT

clean_up() {
	rm -rf "${scratch[@]}"
	[ -z "$lease_pid" ] || { kill "$lease_pid" 2>/dev/null; set_lease false; }
}

# set_lease RUNNING: the database of an older release has no leases
set_lease() {
	PGCONNECT_TIMEOUT=5 run_query "SELECT backup_lease_set($lease, $1)" &>/dev/null
}

# hold_lease: blocks `packhouse reclaim` until this command exits
hold_lease() {
	local tick=0
	lease=$SRANDOM
	set_lease true
	while sleep 0.5 && kill -0 $$; do
		((++tick % 40)) || set_lease true
	done &>/dev/null 8<&- 9>&- &
	lease_pid=$!
}

# raise_deletion_delay DAYS: keeps deleted layers for longer than backups, so that every backup finds its own. The
# backup reports its delay as a keeper would, so all keepers apply it until this backup has expired.
raise_deletion_delay() {
	local delay="$(($1 + 1)) days" raised
	if ! raised=$(run_query "SELECT deletion_delay('0') < '$delay'") ||
		! run_query "SELECT deletion_delay_report('backup for $delay', '$delay')" >/dev/null; then
		say "$program: the deletion delay could not be raised. The backup continues, but counts as" \
			"incomplete: correct the error above, and repeat it"
		incomplete=yes
	elif [ "$raised" = t ]; then
		say "raising the deletion delay to $delay, so that the disks keep the layers that the backups refer" \
			"to; this uses more disk space"
	fi
}

# check_destination DIRECTORY: rejects a directory inside the registry's, or one with backups of another registry. That
# includes a lost registry, whose saved layers its successor would overwrite.
check_destination() {
	local cluster file text
	[[ $1/ != "$dir"/* ]] || die "$1 is inside the registry's directory and would be lost with it: choose another" \
		"directory, preferably on another disk"
	cluster=$(run_query 'SELECT uuid FROM cluster') && [ -n "$cluster" ] ||
		die "the database is not responding, or is empty: run \`packhouse status\`"
	for file in "$1"/*/about.json "$1"/disks/*/identity; do
		[ -e "$file" ] || continue
		text=$(tr -d '\0' <"$file")
		[[ $text != *"$cluster"* && $text != *"${cluster//-/}"* ]] || continue
		[[ ! $text =~ cluster(\"\ *:\ *\"[^\"]+\"|\ [0-9a-f]) ]] ||
			die "$1 contains backups of another registry (${file%/*}): choose another directory. To" \
				"recover that registry, use \`packhouse restore\`"
		[[ $file = *.part/about.json ]] || die_unreadable "$file"
	done
}

# die_unreadable FILE: without it, a backup cannot tell what it may delete or overwrite
die_unreadable() {
	die "$1 is damaged or unreadable, so no backup was deleted: repeat the command, or move ${1%/*} elsewhere"
}

# write_metadata DIRECTORY: writes about.json, and `links`, which lists the daemons' directories on other disks
write_metadata() {
	run_query "SELECT json_build_object('time', now(), 'last_event', coalesce(max(id), 0), 'dir', '$dir',
		'schema', current_schema(), 'cluster', (SELECT uuid FROM cluster), 'format', 2, 'keep', ${keep:-NULL},
		'protection', '$protection', 'size', pg_database_size(current_database()))
		FROM audit" >"$1/about.json" &&
		find "$dir/data" -maxdepth 1 -name 'storage-*' -type l -printf '%f %l\n' >"$1/links"
}

# dump_into DIRECTORY [PREVIOUS]: saves everything except layers. The PREVIOUS backup provides the estimate for the
# progress bar.
dump_into() {
	local only=() file=$1/database.dump
	write_metadata "$1" || die "could not dump the database to $1"
	[ "$protection" != redacted ] || only+=(--exclude-table-data=signing_key)
	[ "$protection" != encrypted ] || file+=.age
	start_progress database measure_copy "$file" "${2:+$2/${file##*/}}"
	run_dump "${only[@]}" >"$file"
	end_progress || die "could not dump the database to $1"
	sync_host_roles # the dump does not contain roles
	save_configuration "$1"
}

# write_checksums DIRECTORY: writes the marker, which has the checksums of all other files
write_checksums() {
	local text
	text=$(jq -c --arg layers $layers '. + {$layers}' "$1/about.json") && echo "$text" >"$1/about.json" &&
		text=$(cd "$1" && find . -type f -exec sha256sum {} +) && echo "$text" >"$1/$marker" ||
		die "cannot write to $1"
}

# list_backups DIRECTORY [FIND-CONDITION…]: prints the backups in it, oldest first, and ignores other directories
list_backups() {
	find "$1" -mindepth 1 -maxdepth 1 -type d -regextype posix-extended \
		-regex '.*/20[0-9]{2}-[0-9]{2}-[0-9]{2}T[0-9]{6}Z(\.part)?' "${@:2}" | LC_ALL=C sort
}

# list_finished DIRECTORY: sets `finished` to its finished backups, newest first
list_finished() {
	list_backups "$1" -not -name '*.part' | tac | mapfile -t finished || die "cannot list the backups in $1"
}

# read_saved_keep DIRECTORY: prints the last --keep used for it, which each backup passes on to the next
read_saved_keep() {
	local from days finished=()
	[ ! -d "$1" ] || list_finished "$1"
	for from in "${finished[@]}"; do
		days=$(retention_field keep) || exit
		! is_number "$days" 1 364 || { echo $((10#$days)) && return; }
	done
}

# retention_field NAME: backup_field for a decision to delete. An earlier release's backup can lack about.json.
retention_field() {
	[ ! -e "$from/about.json" ] || backup_field "$1" | grep . || die_unreadable "$from/about.json"
}

# delete_backup DIRECTORY REASON: renames it first, so that an interrupted deletion leaves nothing that looks finished
delete_backup() {
	say "deleting $1: $2"
	{ [[ $1 = *.part ]] || durably mv -T "$1" "$1.part"; } && durably rm -rf "${1%.part}.part" ||
		die "cannot delete $1"
}

# last_with_layers DIRECTORY: the newest of `finished` that is complete and has layers, or may have them
last_with_layers() {
	local from copied format
	[ ! -d "$1/disks" ] || for from in "${finished[@]}"; do
		copied=$(retention_field layers) && format=$(retention_field format) || exit
		[[ $copied = none || (! -e $from/$marker && $format != null) ]] || { echo "$from" && return; }
	done
}

# expire_backups DIRECTORY DAYS: deletes older backups, except the newest three and the newest one with layers. DAYS is
# empty if no --keep is known. Backups of earlier releases are then kept, because their --keep could have been anything.
expire_backups() {
	local from finished with_layers days=${2:-$default_keep} unknown=0
	list_finished "$1"
	with_layers=$(last_with_layers "$1") || exit
	while IFS= read -r from; do
		if [ -z "$2" ] && [[ $(backup_field format) != [0-9]* ]]; then
			unknown=$((unknown + 1))
		elif [ "$from" = "$with_layers" ]; then
			say "keeping $from: it is the last backup with layers"
		elif [[ $from != @("${finished[0]-}"|"${finished[1]-}"|"${finished[2]-}") ]]; then
			delete_backup "$from" "backups are kept for $days days"
		fi
	done < <(list_backups "$1" -mmin "+$((days * 1440 - 60))")
	if ((unknown > 0)); then
		say "keeping $unknown old backups that an earlier release created, because their retention" \
			"period is unknown. The next \`packhouse backup\` with --keep N deletes them if they are" \
			"older than N days, except for the last backup with layers"
	elif [ $layers != none ]; then
		expire_disk_copies "$1/disks" "$days"
	fi
}

# backup_to_pipe: stages the backup in a temporary directory, because the database needs the space on the registry's
# disk
backup_to_pipe() {
	local folder
	[ -z "${flag[disks]-}" ] || usage_error "--disks cannot write to a pipe: specify a directory"
	make_scratch
	dump_into "$folder"
	write_checksums "$folder"
	tar -C "$folder" -cf - . && { [[ ! -f /dev/stdout || ! -w /dev/stdout ]] || sync /dev/stdout; } ||
		die "could not write the backup"
}

# mount_link DIR: the link to the mount point that DIR was on during its last backup
mount_link() {
	echo "$dir/run/backup-mount-$(md5sum <<<"$1" | cut -c -12)"
}

# open_destination DIR: creates it, unless it is on a disk that held earlier backups and is not mounted
open_destination() {
	local link mount own
	own=$(mount_link "$1")
	for link in "$dir"/run/backup-mount-*; do
		mount=$(readlink "$link") && [[ $link = "$own" || $1/ = "$mount"/* ]] || continue
		[ "$mount" = / ] || mountpoint -q "$mount" ||
			die "$mount is not mounted, but it held earlier backups: mount it. To back up to $1 without" \
				"that disk, delete $link"
	done
	[ -d "$1" ] || durably mkdir -p "$1" || die "cannot write to $1"
	mount=$(realpath "$1")
	until [ "$mount" = / ] || mountpoint -q "$mount"; do
		mount=$(dirname "$mount")
	done
	durably "${as_owner[@]}" ln -sfT "$mount" "$own" || die "cannot write to $dir/run"
}

backup_to_directory() {
	local new also=
	open_destination "$1"
	[ -n "$(list_backups "$1")" ] || ! shares_disk "$1" ||
		say "$program: warning: $1 is on the same file system as the registry. Check that the backup disk" \
			"is mounted, or copy the backups to another machine."
	while IFS= read -r new; do
		delete_backup "$new" "it is incomplete"
	done < <(list_backups "$1" -name '*.part')
	while new=$1/$(date -u +%Y-%m-%dT%H%M%SZ) && [ -e "$new" ]; do
		sleep 0.5
	done
	scratch+=("$new.part")
	mkdir "$new.part"{,/probe} || die "cannot write to $1"
	# A network share may not let root change owners. A restore sets them anyway.
	[ $EUID != 0 ] || chown 1:1 "$new.part/probe" 2>/dev/null || cp_options=(--no-preserve=ownership)
	rmdir "$new.part/probe"
	dump_into "$new.part" "$(list_backups "$1" -not -name '*.part' | tail -n 1)"
	! choose_layers || copy_disks "$1/disks"
	write_checksums "$new.part"
	sync_tree "$new.part" && durably mv -T "$new.part" "$new" || die "cannot write to $1"
	expire_backups "$1" "$keep"
	[ $layers = none ] || [ ! -d "$1/disks" ] ||
		also="; the layers use $(format_usage "$1/disks") in $1/disks${recipients:+, unencrypted}"
	answer=$(json_object "path=$new")
	show_done "saved $(format_usage "$new") in $new$also"
}

report_omitted_layers() {
	local which=the
	[ -n "$omitted" ] || return 0
	[ $layers = none ] || which=all
	if [ -z "$needed" ]; then
		say "This backup does not contain $which layers: $omitted."
	else
		say "$program: the database is saved, but this backup does not contain $which layers: $omitted."
		incomplete=yes
	fi
}

backup() {
	local keep='' destination=${1-bucket}
	if [ -n "${flag[keep]+set}" ]; then
		keep=$(duration_option keep days 364) || exit
	fi
	[ $# -gt 0 ] || [ -n "${flag[bucket]-}" ] || usage_error "DIR is missing"
	[ $# = 0 ] || [ -z "${flag[bucket]-}" ] || usage_error "specify either DIR or --bucket"
	[ -z "${flag[disks]-}" ] || [ -z "${flag[no-disks]-}" ] || usage_error "specify either --disks or --no-disks"
	[[ ${1-} != @(s3|azure)://* ]] ||
		usage_error "DIR cannot be a bucket's URL ($1): to back up to the registry's bucket, use --bucket"
	[[ $# = 0 || $1 = - ]] || destination=$(absolute_path "$1") || exit
	choose_protection "$destination"
	settle_account
	settle_postgres
	exec 8<"$dir" && flock -w 1 8 || die "another backup of $dir is in progress"
	read_registry
	use_primary "$(read_setting database.url)"
	if [ $# = 0 ]; then
		check_bucket_destination
		[ -n "$keep" ] || keep=$(read_bucket_keep) || exit
	elif [ "$1" != - ]; then
		check_destination "$destination"
		[ -n "$keep" ] || keep=$(read_saved_keep "$destination") || exit
	fi
	[ -z "${flag[disks]-}" ] || ! has_cold_blobs || die "--disks would miss the layers that are only in the" \
		"bucket: omit it, or set bucket.mode=copy and run \`packhouse bucket wait\` first"
	raise_deletion_delay "${keep:-$default_keep}"
	hold_lease
	umask 077
	remember_recipients "$destination"
	case ${1-} in
	'') backup_to_bucket ;;
	-) backup_to_pipe ;;
	*) backup_to_directory "$destination" ;;
	esac
	report_protection "$destination"
	[ -n "$incomplete" ] || record_backup "${flag[bucket]:-no}" now \
		"$([[ $layers = @(all|bucket) || ($layers = some && -z $needed) ]] && echo yes || echo no)"
	report_omitted_layers
	[ -z "$incomplete" ] || exit 2
}
