# shellcheck shell=bash
# Writes, checks and recovers the files that define a registry: DIR/packhouse.{options,env,ports}.
#
# A damaged file must not be read as "use the defaults", which would turn off TLS and drain the disks. The first line of
# each file therefore announces its last one, and `up --recover` takes a damaged file from its copy, FILE.copy. Releases
# up to 0.6.0 wrote neither.

first_line='# This file is damaged if it lacks the line "# end".'
stray_quote=$'\nPACKHOUSE_ADMIN_TOKEN=(\'?[[:alnum:]_]*"|\'[[:alnum:]_]*\n)'

# frame_file: copies stdin, between the first and the last line
frame_file() {
	local lines
	mapfile -t lines
	printf '%s\n' "$first_line" "${lines[@]}" '# end'
}

# save_file NAME MODE: stdin
save_file() {
	local text
	text=$(frame_file)
	install_file "$dir/packhouse.$1" "$2" "$caller" <<<"$text"
	install_file "$dir/packhouse.$1.copy" 0600 "$caller" <<<"$text"
}

# is_damaged NAME: also sets `damage`. The readers report a lack of permission.
is_damaged() {
	local file=$dir/packhouse.$1 text LC_ALL=C
	if [ ! -e "$file" ]; then
		damage=missing
		[ "$1" = options ] && { [[ -e $file.copy || -e $dir/packhouse.conf ]] ||
			compgen -G "$dir/data/storage-*/identity" >/dev/null; }
		return
	fi
	[ -r "$file" ] || return 1
	damage='damaged (it contains NUL bytes)'
	! IFS= read -rd '' text <"$file" || return 0
	damage=unreadable
	[ -v text ] || return 0
	damage='damaged (PACKHOUSE_ADMIN_TOKEN has a stray quote)'
	! [[ $text =~ $stray_quote ]] || return 0
	damage='damaged (it is empty or truncated)'
	case $1:$text in
	*:"$first_line"*) [[ $text != *$'\n# end'* ]] ;;
	options:'# Saved options of '* | options:'# What '*' was told '* | options:'# How this cluster '*)
		[[ $text != *$'\n'*([[:blank:]])tls* ]] # earlier releases always wrote this line
		;;
	env:'# '*) [[ $text != *PACKHOUSE_DATABASE_URL=\'?*\'* ]] ;;
	*) [[ $text != *=* ]] ;;
	esac
}

check_saved_files() {
	local name damage
	for name in options env ports; do
		! is_damaged "$name" || die_of_damage "$name" "$damage"
	done
}

# die_of_damage NAME DAMAGE
die_of_damage() {
	local file=$dir/packhouse.$1 remedy
	remedy="run \`$up$(dir_option) --recover\`"
	if has_intact_copy "$1"; then
		remedy+=", which restores it from ${file##*/}.copy"
	elif [ "$1" = options ]; then
		remedy="copy it from a backup that is newer than the last change of options. Or $remedy with the"
		remedy+=" registry's other options and settings: it keeps the disks, TLS and the keys"
	else
		remedy="copy it from a backup, or $remedy, which generates it again"
	fi
	die "$file is $2, and nothing was changed: $remedy; see \"Damaged settings\" in the manual" \
		"(troubleshooting.md)"
}

has_intact_copy() {
	local damage
	[ -r "$dir/packhouse.$1.copy" ] && ! is_damaged "$1.copy"
}

# check_config: for the commands that read packhouse.conf, which deploy/up generates from the other files
check_config() {
	local damage
	check_saved_files
	! is_damaged conf || die "$dir/packhouse.conf is $damage: run \`$up$(dir_option)\`, which generates it again"
}

# recover_saved_files: a damaged file is kept as FILE.damaged. Without a copy, later steps of deploy/up choose new ports
# and secrets.
recover_saved_files() {
	local name file damage
	for name in options env ports; do
		file=$dir/packhouse.$name
		is_damaged "$name" || [ ! -e "$file" ] || continue
		[ ! -e "$file" ] || ln -f "$file" "$file.damaged"
		if has_intact_copy "$name"; then
			say "restoring $file from its copy"
			install_file "$file" 0600 "$caller" <"$file.copy"
		elif [ "$name" = options ]; then
			infer_options
		else
			stop_cluster
			durably rm -f "$file" || die "cannot delete $file"
		fi
	done
}

# infer_options: saves what the directory shows. For the unknown retention periods, it chooses the longest.
# shellcheck disable=SC2004,SC2154 # the subscripts are keys
infer_options() {
	local name folder
	! test_data -e "$dir/data/keys/keepers" ||
		die "the options of a joined host cannot be inferred: run \`packhouse leave HOST\` on the first host," \
			"which rebuilds its replicas. Then run \`$down$(dir_option) --purge\` here, and join again"
	for name in "$dir"/data/storage-*; do
		name=${name##*/}
		[[ $name =~ ^storage-[0-9]+$ ]] || continue
		known+=("$name")
		! test_data -s "$dir/data/$name/key" || option[keys]=yes
		folder=$(read_disk_link "$name") || continue
		check_path_letters "$folder"
		disk[$name]=${folder%/*}
	done
	((${#known[@]} > 0)) || known=(storage-1)
	option[storage]=${#known[@]}
	[ ! -e "$dir/tls/server.crt" ] || option[tls]=yes
	[ ! -d "$dir/scanner" ] || option[scanner]=yes
	[ ! -d "$dir/gateway/run" ] || option[gateway-account]=yes
	setting=([keeper.trash_window]=365d [keeper.restore_window]=365d)
	write_options
	say "warning: only the disks, TLS, the keys and the scanner could be inferred. Pass all other options and" \
		"settings, such as --port, to $up again. Unless you set keeper.trash_window and" \
		"keeper.restore_window, deleted data stays for a year"
}
