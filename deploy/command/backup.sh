# shellcheck shell=bash
# `packhouse backup`: the database, and what deploy/up was told, in a folder for each time. With --disks also the
# layers, in a folder beside them, which is brought up to date each time.
#
#   DIR/2026-01-02T030000Z/  database.dump about.json packhouse.{options,env,ports} links tls/ keys/ SHA256SUMS
#   DIR/disks/storage-1/     a storage daemon's folder (disks.sh)
#
# A backup is written to TIME.part. When its layers are durable, it gets the marker SHA256SUMS and then its final name.
# Earlier releases wrote no marker, and no `format` in about.json: that tells their backups from incomplete ones.

marker=SHA256SUMS
default_keep=7
layers=none # which layers this run has copied: none, some or all
degraded=   # why --disks could not copy any

# lock_registry [SECONDS]: nobody starts or stops anything meanwhile; unlock_registry ends that
lock_registry() {
	exec 9>>"$dir/.lock" || die "cannot write to $dir: run this command as the user who started the registry"
	flock -w "${1-0}" 9 || die "another $up or $down is running on $dir; wait until it has finished"
}

unlock_registry() {
	exec 9>&-
}

scratch=() # folders that go with this program
trap 'rm -rf "${scratch[@]}"' EXIT

# keep_layers DAYS: the disks keep what is deleted for longer than a backup is kept, so that it finds its layers
keep_layers() {
	local window
	window=$(metadb --dump | sed -nE 's/^keeper\.trash_window = ([0-9]+[a-z]+)$/\1/p')
	[ -n "$window" ] || die "cannot read keeper.trash_window from the configuration; run \`$up\` first"
	(($(seconds_of "$window") < ($1 + 1) * 86400)) || return 0
	say "raising the deletion delay (keeper.trash_window) from $window to $(($1 + 1)) days, so that every backup" \
		"finds its layers; this uses more disk space"
	[ -z "${option[hosts]}" ] ||
		say "keepers on other hosts still delete layers after $window: run \`$up --set" \
			"keeper.trash_window=$(($1 + 1))d\` on those hosts too"
	bring_back --set "keeper.trash_window=$(($1 + 1))d" || exit
}

# check_place FOLDER: refuses one that would be lost with the registry, or that has backups of another one. Also of one
# that was lost: the new one in its place would take their layers away.
check_place() {
	local cluster other
	[[ $1/ != "$dir"/* ]] || die "$1 is inside the registry's directory and would be lost with it: choose another" \
		"directory, preferably on another disk"
	cluster=$(query 'SELECT uuid FROM cluster') && [ -n "$cluster" ] ||
		die "the database is not responding, or is empty: run \`packhouse status\`"
	other=$(grep -sLF -e "$cluster" -e "${cluster//-/}" "$1"/*/about.json "$1"/disks/*/identity | head -n 1)
	[ -z "$other" ] || die "$1 contains backups of another registry (${other%/*}): choose another directory. To" \
		"recover that registry, use \`packhouse restore\`"
}

# describe: what restore asks a backup. The links lead to daemons' folders on other disks.
describe() {
	query "SELECT json_build_object('time', now(), 'last_event', coalesce(max(id), 0), 'dir', '$dir',
		'schema', current_schema(), 'cluster', (SELECT uuid FROM cluster), 'format', 2, 'keep', ${keep:-NULL})
		FROM audit" >"$1/about.json" &&
		find "$dir/data" -maxdepth 1 -name 'storage-*' -type l -printf '%f %l\n' >"$1/links"
}

# dump_into FOLDER: all but layers. An operator's database may have schemas that are none of ours.
dump_into() {
	local file only=()
	describe "$1" || die "could not dump the database to $1"
	file=$(jq -r .schema "$1/about.json")
	[ "$file" = public ] || only=(--schema="$file")
	postgresql pg_dump --format=custom --exclude-table-data=rights_change "${only[@]}" "$database_url" \
		>"$1/database.dump" || die "could not dump the database to $1"
	keep_host_roles # which are no part of the dump
	for file in packhouse.{options,env,ports} tls data/keys; do
		[ ! -e "$dir/$file" ] || cp -a "$dir/$file" "$1/" || die "cannot copy $dir/$file"
	done
}

# sync_tree FOLDER: makes all its files and directories durable
sync_tree() {
	find "$1" '(' -type f -o -type d ')' -exec sync {} +
}

# seal FOLDER: writes the marker, which has the checksums of all other files
seal() {
	local text
	text=$(jq -c --arg layers $layers '. + {$layers}' "$1/about.json") && echo "$text" >"$1/about.json" &&
		text=$(cd "$1" && find . -type f -exec sha256sum {} +) && echo "$text" >"$1/$marker" ||
		die "cannot write to $1"
}

# list_backups FOLDER [CONDITION…]: those in it, as `find` knows them; other folders there are none of our business
list_backups() {
	find "$1" -mindepth 1 -maxdepth 1 -type d -regextype posix-extended \
		-regex '.*/20[0-9]{2}-[0-9]{2}-[0-9]{2}T[0-9]{6}Z(\.part)?' "${@:2}" | LC_ALL=C sort
}

# recall_keep FOLDER: the last --keep that was given for it, which each backup passes on to the next
recall_keep() {
	local from days
	[ ! -d "$1" ] || while IFS= read -r from; do
		days=$(about keep)
		! is_number "$days" 1 364 || { echo $((10#$days)) && return; }
	done < <(list_backups "$1" -not -name '*.part' | tac)
}

# delete_backup FOLDER REASON: renames it first, so that an interrupted deletion leaves nothing that looks finished
delete_backup() {
	say "deleting $1: $2"
	{ [[ $1 = *.part ]] || mv -T "$1" "$1.part"; } && rm -rf "${1%.part}.part" || die "cannot delete $1"
}

# last_with_layers FOLDER: the newest complete backup that was made with --disks, or may have been
last_with_layers() {
	local from
	[ ! -d "$1/disks" ] || while IFS= read -r from; do
		[[ $(about layers) = none || (! -e $from/$marker && $(about format) != null) ]] ||
			{ echo "$from" && return; }
	done < <(list_backups "$1" -not -name '*.part' | tac)
}

# forget_old FOLDER DAYS: deletes older backups, except the newest one and the newest one with layers. DAYS is empty if
# no --keep is known; backups of earlier releases then stay, because they may have been made with any.
forget_old() {
	local from newest with_layers days=${2:-$default_keep} unknown=0
	newest=$(list_backups "$1" -not -name '*.part' | tail -n 1)
	with_layers=$(last_with_layers "$1")
	while IFS= read -r from; do
		if [ -z "$2" ] && [[ $(about format) != [0-9]* ]]; then
			unknown=$((unknown + 1))
		elif [ "$from" = "$with_layers" ]; then
			say "keeping $from: it is the last backup with layers"
		elif [ "$from" != "$newest" ]; then
			delete_backup "$from" "backups are kept for $days days"
		fi
	done < <(list_backups "$1" -mmin "+$((days * 1440 - 60))")
	if ((unknown > 0)); then
		say "keeping $unknown older backups of an earlier release, whose --keep is unknown;" \
			"specify --keep once to let them expire"
	elif [ $layers != none ]; then
		forget_disks "$1/disks" "$days"
	fi
}

# backup_to_pipe: not by way of the registry's disk, where the database needs the room
backup_to_pipe() {
	local folder
	[ -z "${flag[disks]-}" ] || refuse_words "--disks cannot write to a pipe, because a storage daemon is stopped" \
		"while its disk is copied: specify a directory"
	make_scratch
	dump_into "$folder"
	seal "$folder"
	tar -C "$folder" -cf - . || die "could not write the backup"
}

backup_to_folder() {
	local new also=
	mkdir -p "$1" || die "cannot write to $1"
	while IFS= read -r new; do
		delete_backup "$new" "it is incomplete"
	done < <(list_backups "$1" -name '*.part')
	while new=$1/$(date -u +%Y-%m-%dT%H%M%SZ) && [ -e "$new" ]; do
		sleep 0.5
	done
	scratch+=("$new.part")
	mkdir "$new.part" || die "cannot write to $1"
	dump_into "$new.part"
	[ -z "${flag[disks]-}" ] || copy_disks "$1/disks"
	seal "$new.part"
	sync_tree "$new.part" && mv -T "$new.part" "$new" && sync "$1" || die "cannot write to $1"
	forget_old "$1" "$keep"
	[ $layers = none ] || [ ! -d "$1/disks" ] ||
		also="; the layers use $(du -sh "$1/disks" | cut -f 1) in $1/disks"
	show_done "saved $(du -sh "$new" | cut -f 1) in $new$also"
}

backup() {
	local keep='' folder
	if [ -n "${flag[keep]+set}" ]; then
		keep=$(duration_option keep days 364) || exit
	fi
	settle_account
	settle_postgres
	exec 8<"$dir" && flock -n 8 || die "another backup of $dir is in progress"
	read_registry
	use_database "$(setting_of database.url)"
	folder=$(absolute_path "$1") || exit
	[ "$1" = - ] || check_place "$folder"
	[ "$1" = - ] || : "${keep:=$(recall_keep "$folder")}"
	keep_layers "${keep:-$default_keep}"
	umask 077
	if [ "$1" = - ]; then backup_to_pipe; else backup_to_folder "$folder"; fi
	"${as_owner[@]}" touch "$dir/run/backup"
	[ -n "$degraded" ] || return 0
	say "$program: the layers were not copied: $degraded." \
		"The database, the configuration and the keys are saved, and the layers of earlier backups are" \
		"unchanged. Repair the registry, then repeat the backup."
	exit 2
}
