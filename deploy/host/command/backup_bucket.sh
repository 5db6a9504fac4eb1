# shellcheck shell=bash
# Backups of a registry that has a bucket. `packhouse backup --bucket` stores PREFIX/backups/TIME.tar, which has the
# files of an ordinary backup. Its layers are the registry's own objects, which the deletion delay protects.

declare -A bucket_given=() # the settings of --set, by key
made_read_only=no

# list_bucket_backups COMMAND…: prints their names, oldest first. COMMAND runs packhouse-metadb.
list_bucket_backups() {
	local names
	names=$("$@" bucket list) || return 1
	cut -f 1 <<<"$names" | sed -nE '/^20[0-9]{2}-[0-9]{2}-[0-9]{2}T[0-9]{6}Z\.tar$/p' | LC_ALL=C sort
}

has_cold_blobs() {
	local found
	[ -n "$(read_setting bucket.url)" ] || return 1
	found=$(run_query 'SELECT EXISTS (SELECT FROM blob WHERE cold)') ||
		die "cannot check whether some layers are only in the bucket: run \`packhouse status\`"
	[ "$found" = t ]
}

check_bucket_destination() {
	local names
	[ -z "${flag[disks]-}" ] || usage_error "--disks cannot be combined with --bucket: the bucket has the layers"
	[ -n "$(read_setting bucket.url)" ] || die "this registry has no bucket: set bucket.url, or specify a directory"
	case $(metadb --dump) in
	*$'\nbucket.read_only = on'*) die "cannot store a backup in the bucket, because bucket.read_only is set" ;;
	*$'\nbucket.mode = drain'*) die "cannot store a backup in the bucket while bucket.mode is drain," \
		"because new layers are not copied to the bucket. Specify a directory" ;;
	esac
	[ "$protection" = redacted ] || return 0
	names=$(list_bucket_backups metadb) ||
		die "cannot list the backups in the bucket: run \`packhouse bucket test\`"
	[ -n "$names" ] || require_recipient
}

# read_bucket_keep: prints the --keep that the newest backup passes on, as backups in a directory do
read_bucket_keep() {
	local name days
	name=$(list_bucket_backups metadb) || die "cannot list the backups in the bucket: run \`packhouse bucket test\`"
	[ -n "$name" ] || return 0
	days=$(metadb bucket get "${name##*$'\n'}" - | tar -xO ./about.json | jq -r .keep)
	[ "$days" = null ] || is_number "$days" 1 364 ||
		die "cannot read the retention period from backups/${name##*$'\n'}: specify --keep"
	echo "${days#null}"
}

# expire_bucket_backups NEWEST DAYS: keeps at least three
expire_bucket_backups() {
	local names name oldest
	names=$(list_bucket_backups metadb) || die "cannot list the backups in the bucket"
	oldest=$(date -u -d "$(($2 * 24 - 1)) hours ago" +%Y-%m-%dT%H%M%SZ).tar
	for name in $(head -n -3 <<<"$names"); do
		[[ $name < $oldest && $name != "$1" ]] || continue
		say "deleting backups/$name: backups are kept for $2 days"
		metadb bucket delete "$name" >/dev/null || die "cannot delete backups/$name from the bucket"
	done
}

# backup_to_bucket: waits after the dump, so that the bucket has every layer that the dump refers to
backup_to_bucket() {
	local folder files name address
	name=$(date -u +%Y-%m-%dT%H%M%SZ).tar
	make_scratch
	files=$folder/files
	mkdir "$files" || die "cannot write to $folder"
	dump_into "$files"
	say "waiting until the bucket has all layers"
	layers=bucket
	metadb bucket wait >&2 || layers=bucket_incomplete
	if [ $layers != bucket ] && [ "$(run_query 'SELECT EXISTS (SELECT FROM blob WHERE lost_at IS NOT NULL)')" = t ]
	then
		say "dumping the database again, so that the backup records which layers are lost"
		rm -r "${files:?}"/* && dump_into "$files" || die "cannot write to $folder"
	fi
	write_checksums "$files"
	tar -C "$files" -cf "$folder/$name" . || die "cannot write to $folder"
	metadb bucket put "$folder/$name" "$name" >/dev/null || die "could not store the backup in the bucket"
	address=$(read_setting bucket.url | sed 's|/*$||')/backups/$name
	answer=$(json_object "path=$address")
	show_done "saved $(format_usage "$folder/$name") in $address"
	if [ "$layers" = bucket ]; then
		expire_bucket_backups "$name" "${keep:-$default_keep}"
	else
		say "$program: the backup is incomplete: the database is saved, but some layers are lost or not in" \
			"the bucket yet. No older backup was deleted. Run \`packhouse bucket wait\`; when it" \
			"succeeds, repeat the backup."
		incomplete=yes
	fi
}

# read_bucket_options: sets `bucket_given` from --set
read_bucket_options() {
	local pair key value
	[ -z "${flag[set]+given}" ] || while IFS= read -r pair; do
		key=${pair%%=*} value=${pair#*=}
		[[ $pair = *=* && $key =~ ^bucket\.[a-z_]+$ && -n ${readers_of_setting[$key]-} ]] ||
			usage_error "--set $key: expected a setting of the bucket, such as bucket.endpoint=URL"
		[[ $key != bucket.@(ca|*_file) || -z $value ]] || value=$(absolute_path "$value") || exit
		bucket_given[$key]=$value
	done <<<"${flag[set]}"
}

# run_with_bucket ARGUMENT…: runs packhouse-metadb with the settings of --set, and the registry's own if it has any
run_with_bucket() {
	local key flags=()
	[ ! -r "$dir/packhouse.conf" ] || flags=("--config=$dir/packhouse.conf")
	for key in "${!bucket_given[@]}"; do
		flags+=("--$key=${bucket_given[$key]}")
	done
	run_verifier packhouse-metadb "$@" "${flags[@]}"
}

# download_backup s3://NAME[/PREFIX][/backups/TIME.tar] FILE: sets `archive` to its URL. The default is the newest.
download_backup() {
	local url=${1%/} name hint="check the bucket's name and the values of --set"
	if [ -z "${flag[set]+given}" ]; then
		hint="specify the endpoint and the credentials with --set bucket.endpoint=URL"
		hint+=" --set bucket.credentials_file=FILE"
	fi
	if [[ $url = */backups/*.tar ]]; then
		name=${url##*/} url=${url%/backups/*}
	fi
	bucket_given[bucket.url]=$url
	if [ -z "${name-}" ]; then
		name=$(list_bucket_backups run_with_bucket) || die "cannot list the backups in $url: $hint"
		[ -n "$name" ] || die "there is no backup in $url/backups"
		name=${name##*$'\n'}
	fi
	archive=$url/backups/$name
	say "downloading $archive"
	run_with_bucket bucket get "$name" "$2" >/dev/null || die "cannot download $archive"
}

# restored_bucket_url: the bucket that the registry uses after the restore
restored_bucket_url() {
	echo "${bucket_given[bucket.url]-${setting[bucket.url]-}}"
}

# check_cold_layers: rejects a backup that needs a bucket which the registry has left. The dump does not know the
# replicas that were brought back to the disks, so `adopt` would delete them.
check_cold_layers() {
	local url count
	url=$(sed -n 's/^set=bucket\.url=//p' "$config_from/packhouse.options")
	[ -n "$url" ] && [ -z "$(restored_bucket_url)${bucket_given[bucket.url]+given}" ] || return 0
	count=$(read_dump --data-only --table=blob | awk -F '\t' '
		/^COPY / { n = split($0, names, /[(,)] ?/); for (i = 2; i < n; i++) if (names[i] == "cold") at = i - 1 }
		at && $at == "t" { count++ } END { print count + 0 }') || die "cannot read $(backup_name)"
	((count == 0)) || die "this backup needs the bucket $url, which the registry no longer uses: $count layers" \
		"were only there when it was made. Nothing was changed. Add --set bucket.url=$url, or" \
		"--set bucket.url= to restore it without those layers"
}

# restore_bucket_settings HAD_DATA: saves the settings before the rows are restored. A copy of a registry must never
# start with write access to the bucket: it would delete objects that the original still uses. The path alone does not
# identify the original, because a copy on another machine usually has the same one.
restore_bucket_settings() {
	local key
	[ -n "${bucket_given[bucket.url]-}${setting[bucket.url]-}" ] || return 0
	if [[ $1 = no || $(backup_field dir) != "$dir" ]] && [ -z "${bucket_given[bucket.read_only]+given}" ]; then
		bucket_given[bucket.read_only]=true made_read_only=yes
	fi
	for key in "${!bucket_given[@]}"; do
		remember_setting "$key" "${bucket_given[$key]}"
	done
	write_options
}

describe_pushes_after_adopt() {
	if grep -qsx 'bucket\.mode = primary' "$dir/packhouse.conf" &&
		grep -qsxE 'bucket\.read_only = (true|on|yes|1|enabled)' "$dir/packhouse.conf"; then
		echo "To enable pushes, you must also unset bucket.read_only or, in a copy, set bucket.mode=tier."
	else
		echo "It also enables pushes."
	fi
}

report_read_only_bucket() {
	[ $made_read_only = no ] || say "The bucket is read-only in this copy, because the original registry" \
		"may still use it. New layers are stored only on the disks, or rejected in the mode" \
		"primary. To take over, stop that registry permanently, then run" \
		"\`$up --dir $dir --detach --unset bucket.read_only\`."
}
