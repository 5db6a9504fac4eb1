# shellcheck shell=bash
# `packhouse backup verify`, and the verification with which `packhouse restore` begins. Nothing here changes a backup
# or needs a running registry. Most functions work on `from`, the directory of one backup.

up_words=() # the build options, as `packhouse up` takes them
archive=    # the tar archive that `from` was extracted from, or "-"
chunk_list= # a file that lists the intact chunks in `disks`
report=     # the result of count_images, as JSON

count_text='"\(.complete) of \(.images) images are complete" +
	if .in_bucket then " (\(.in_bucket) with layers in the bucket)" else "" end'

# make_scratch: sets `folder` to a new temporary directory
make_scratch() {
	folder=$(mktemp -d "${TMPDIR:-/var/tmp}/packhouse-backup-XXXXXX") || die "cannot create a temporary directory"
	scratch+=("$folder")
}

read_build_options() {
	up_words=(${flag[no-build]+--no-build} ${flag[no-install]+--no-install}
		${flag[build-dir]+--build-dir "${flag[build-dir]}"})
}

# open_backups FROM: sets `backups`, newest first, and `disks`, the directory of their layers
open_backups() {
	local folder list
	read_bucket_options
	read_identity
	if [[ $1 = - || $1 = @(s3|azure)://* || -f $1 ]]; then
		archive=$1
		if [[ $1 = @(s3|azure)://* ]]; then
			make_scratch
			download_backup "$1" "$folder/backup.tar"
			set -- "$folder/backup.tar"
		fi
		make_scratch
		if [ "$1" = - ]; then tar -C "$folder" -x; else tar -C "$folder" -x <"$1"; fi ||
			die "$archive is truncated, or is not a backup"
		backups=("$folder") disks=$folder/disks
		return
	fi
	folder=$(absolute_path "$1") || exit
	[ -d "$folder" ] || die "there is no backup in $1: the directory does not exist"
	if [ -e "$folder/database.dump" ] || [ -e "$folder/about.json" ]; then
		backups=("$folder") disks=${folder%/*}/disks
	else
		list=$(list_backups "$folder") || die "cannot list the backups in $1"
		[ -n "$list" ] || die "there is no backup in $1"
		mapfile -t backups < <(tac <<<"$list")
		disks=$folder/disks
	fi
}

# backup_field NAME: a field of the backup's about.json, or "null"
backup_field() {
	jq -r ".$1" "$from/about.json" 2>/dev/null
}

# backup_name: for messages, which should not name a temporary directory
backup_name() {
	if [ -z "$archive" ]; then echo "$from"; else echo "${archive/#-/standard input}"; fi
}

# check_files: verifies everything but the layers. If that fails, it sets `problem`, and returns 2 if
# the backup is intact but cannot be decrypted.
check_files() {
	local file dump
	problem="it is incomplete: the run that wrote it did not finish"
	[[ $from != *.part ]] || return 1
	if [ -e "$from/$marker" ]; then
		if ! problem=$(cd "$from" && LC_ALL=C sha256sum --check --strict --quiet "$marker" 2>&1); then
			problem="it is damaged: ${problem%%$'\n'*}"
			return 1
		fi
	elif [[ $(backup_field format) = [0-9]* ]]; then
		problem="it is incomplete: $marker is missing"
		return 1
	fi
	open_configuration || return 2
	dump=$(dump_path)
	for file in "$from"/{about.json,links} "$dump" "$config_from"/packhouse.{options,env}; do
		problem="it is incomplete: ${file##*/} is missing or unreadable"
		[ -r "$file" ] || return 1
	done
	problem="it is damaged: about.json is not valid"
	[[ $(backup_field cluster) = ?*-* ]] || return 1
	problem=$(exec_backup_script check "$dump" 2>&1) && return
	[[ $problem != *'unsupported version'* ]] ||
		die "the dump in $(backup_name) needs a newer PostgreSQL than $pg_bin: $problem"
	problem="it is damaged: ${dump##*/}: ${problem%%$'\n'*}"
	return 1
}

# up_option PATTERN: succeeds if `packhouse up` will get such an option. BASH_REMATCH has the last match.
up_option() {
	[[ " ${PACKHOUSE_UP-} ${up_words[*]} " =~ .*\ $1\  ]]
}

# install_missing LIST…: installs Debian packages in a clone, as `packhouse up` would do later
install_missing() {
	has_source && ! up_option --no-install || return 0
	. "$root/deploy/host/lib/packages.sh"
	install_packages "$@"
}

# run_verifier PROGRAM SUBCOMMAND ARGUMENT…: the registry's own programs may be lost, or too old to have the subcommand
run_verifier() {
	local file build_dir=$root/build/release program_paths=("${1#packhouse-}/$1")
	! up_option '--build-dir[ =]([^ ]+)' || build_dir=${BASH_REMATCH[1]}
	build_dir=${flag[build-dir]-$build_dir}
	for file in "$dir/bin/$1" "$build_dir"/{,*/}"$1" "$root/../../bin/$1" "$(command -v "$1")"; do
		if [[ -x $file && $("$file" --help 2>&1) = *"$2"* ]]; then
			"$file" "${@:2}"
			return
		fi
	done
	has_source && ! up_option --no-build ||
		die "verification needs $1 with the \`$2\` command, which is neither installed nor built in $build_dir"
	say "verification needs $1: building it in $build_dir, which can take minutes (use --build-dir to" \
		"select an existing build, or --no-build to prevent the build)"
	{ install_missing build run && build_programs; } </dev/null >&2
	"$build_dir/${program_paths[0]}" "${@:2}"
}

# count_images: sets `report`. The layers are read only once, however many backups are verified.
count_images() {
	local folder name copy
	if [ -z "$chunk_list" ]; then
		make_scratch
		chunk_list=$folder/chunks
		for name in $(list_disk_copies); do
			copy=$(disk_copy "$name")
			[ -d "$copy/segments" ] || continue
			say "verifying the layers of $name ($(format_usage "$copy"))"
			run_verifier packhouse-storage list-chunks "$copy" || exit 1
		done >"$chunk_list"
	fi
	report=$(read_dump --data-only --table={account,package,manifest,manifest_blob,manifest_child,tag,blob,chunk} |
		run_verifier packhouse-metadb verify-images "$chunk_list") ||
		die "cannot list the images of $(backup_name)"
}

print_count() {
	jq -r "$count_text" <<<"$report"
}

# lacks_layers: apart from those that the registry itself had lost
lacks_layers() {
	jq -e 'any(.incomplete[]; .lost | not)' <<<"$report" >/dev/null
}

# promises_layers: earlier releases did not record whether a backup has them
promises_layers() {
	case $(backup_field layers) in
	all) true ;;
	null) [ -d "$disks" ] ;;
	*) false ;;
	esac
}

# verify_backup: prints the result for `from` as JSON, and sets `state`
verify_backup() {
	local problem report='{}'
	local unchecked="the objects in the bucket were not checked: run \`packhouse bucket check\`"
	[[ $from = *.part ]] || say "verifying $(backup_name)"
	if ! check_files; then
		state=unusable
		[[ $from != *.part ]] || state=skipped
	elif [ "$(backup_field layers)" = bucket ]; then
		state=complete problem="the files are intact; $unchecked"
	else
		count_images
		state=complete problem=
		if [ "$(backup_field layers)" = bucket_incomplete ]; then
			state=database_only problem='some layers were lost or not in the bucket yet when it was taken'
		elif lacks_layers && promises_layers; then
			state=missing_layers problem='layers are missing or damaged'
		elif lacks_layers; then
			state=database_only
			problem='it was taken without the layers, or some are on other hosts'
		fi
		[ "$(jq .in_bucket <<<"$report")" = null ] || problem+=${problem:+; }$unchecked
	fi
	jq -c --arg path "${archive:-$from}" --arg time "$(backup_field 'time // ""')" --arg state "$state" \
		--arg problem "$problem" '{$path, $time, $state, $problem} + .' <<<"$report"
}

# print_results: the JSON of verify_backup as text. Without any layers, it would be pointless to name every image.
print_results() {
	jq -r --arg archive "$archive" '.path + (if $archive != "" and .time != "" then " (\(.time))" else "" end) +
		": " + ([if .images then '"$count_text"' else empty end,
		.problem | select(. != "")] | join("; ")),
		(select(.state != "database_only" or .complete > 0) | .incomplete[]? |
		"  incomplete: \(.package)\(if .tags == [] then "" else ":" + (.tags | join(",")) end)@\(.digest)" +
		if .lost then " (already lost in the registry)" else "" end)'
}

# The newest finished backup determines the exit status. Older ones are verified until one is complete.
backup_verify() {
	local backups disks from state newest='' folder results
	read_build_options
	settle_account
	settle_postgres
	open_backups "$1"
	make_scratch
	results=$folder/results
	for from in "${backups[@]}"; do
		verify_backup >>"$results"
		[ "$state" = skipped ] || : "${newest:=$state}"
		[ "$state" != complete ] && { [ "$state" != database_only ] || [ -d "$disks" ]; } || break
	done
	if [ -n "${flag[json]-}" ]; then jq -cs '{backups: .}'; else print_results; fi <"$results" | printable
	case $newest in
	complete) exit 0 ;;
	database_only) exit 2 ;;
	*) exit 1 ;;
	esac
}
