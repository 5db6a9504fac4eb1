# shellcheck shell=bash
# Passes a command to the client, or finds it in table.sh, parses its arguments by its synopsis, and calls its function:
# `backup verify` is backup_verify. packhouse-metadb implements the commands that have no function.

global_options=() # the options that came before the command, except for --dir

# find_command WORD…: sets `synopsis` and `name`, the command's words, or fails if there is no such command
find_command() {
	local line
	while IFS='|' read -r line _; do
		name=${line%% [^a-z]*}
		if [[ "$* " = "$name "* ]]; then
			synopsis=$line
			return 0
		fi
	done <<<"$(list_commands)"
	return 1
}

print_command_help() {
	! find_client || run_client help "$name"
	print_usage "${name%% *}"
}

# find_client: sets `client`. An installed script uses its own release's client. In a clone, the running registry's
# copy comes first; a registry of an older release has none.
find_client() {
	local places=("$root/../../bin")
	! has_source || places=("${client_dir:-$dir}/bin" "$root"/build/{release,*}/deploy/client)
	for client in ${PACKHOUSE_CLIENT:+"$PACKHOUSE_CLIENT"} "${places[@]/%//packhouse-client}"; do
		[ ! -x "$client" ] || return 0
	done
	return 1
}

# is_host_command ARGUMENT…: does this script implement the command? Also sets `client_dir` to the value of --dir,
# and `host_syntax` to the synopses of all host commands.
is_host_command() {
	local operands=() word previous=
	host_syntax="[--dir DIR] [--json] [--json-fields LIST] [-q EXPR] [--jq EXPR] [--yes] "
	host_syntax+="$(list_commands | cut -d '|' -f 1 | tr '\n' ' ')"
	for word; do
		[[ $previous != --dir && $word != --dir=* ]] || client_dir=${word#--dir=}
		[[ $word = -* || $previous = -?* && $host_syntax = *"$previous "[[:upper:]]* ]] || operands+=("$word")
		previous=$word
	done
	case ${operands[0]-} in
	running | complete) ;;
	'' | help) [[ " $* " = *' --version '* ]] || ! find_client ;;
	version) [[ "${operands[*]} $word" = 'version version' && " $* " != *' --'@(json|jq)[\ =]* ]] ;;
	up | down | join | restore) ;;
	*) # without a local registry, the client uses the one to which the user is logged in
		find_command "${operands[@]:0:2}" || return
		[[ -n ${client_dir-}${PACKHOUSE_DIR-} || -e $dir/packhouse.options || $name = 'backup verify' ||
			$word = @(-h|--help) ||
			(-z ${PACKHOUSE_URL-} && ! -e ${XDG_CONFIG_HOME:-~/.config}/packhouse/login.json) ]]
		;;
	esac
}

exec_client() {
	PACKHOUSE_HOST_COMMANDS=$(list_commands) PACKHOUSE_DEFAULT_DIR=$dir exec "$client" "$@"
}

run_client() {
	local build_dir=$root/build/client configure_options=(-DPACKHOUSE_CLIENT_ONLY=ON) program_paths=("$client_path")
	if ! find_client; then
		has_source && command -v ninja >/dev/null || die "the client is not built or installed: run \`$up\`"
		say "building the command-line client"
		mkdir -p "$build_dir" && (flock 9 && build_programs) 9<"$build_dir" </dev/null || exit 1
		client=$build_dir/$client_path
	fi
	exec_client "$@"
}

# run_metadb COMMAND ARGUMENT…: packhouse-metadb parses all arguments except --dir
run_metadb() {
	local arguments=() taken found
	usage_line="packhouse [--dir DIR] $1 [OPTION]…"
	while [ $# -gt 0 ] && [ "$1" != -- ]; do
		taken=1
		if [ "${1%%=*}" = --dir ]; then
			take_option '[--dir DIR]' "${@:1:2}"
			dir=$(absolute_path "${flag[dir]}") || exit
			# Keeps its position, so that the next word cannot become the value of the previous option.
			arguments+=("--config=$dir/packhouse.conf")
		else
			arguments+=("$1")
		fi
		shift $taken
	done
	if [[ ! -r $dir/packhouse.conf && " ${arguments[*]} " = *' '@(-h|--help)' '* ]]; then
		found=$(find_program packhouse-metadb) || exit
		exec "$found" "${arguments[0]}" --help
	fi
	check_config
	check_registry
	[ -e "$dir/bin/packhouse-metadb" ] || die "the registry in $dir has not started yet: run \`$up$(dir_option)\`"
	as_owner=()
	# The account must own a new key file, and be able to read the bucket's credentials.
	[[ ${arguments[0]} != secrets && "${arguments[*]:0:2}" != 'bucket test' ]] || settle_account
	_PACKHOUSE_COMMAND="packhouse ${arguments[0]}" "${as_owner[@]}" "$dir/bin/packhouse-metadb" \
		"${arguments[@]:0:1}" "${global_options[@]}" "--config=$dir/packhouse.conf" "${arguments[@]:1}" "$@" ||
		return
	[ "${arguments[0]}" != secrets ] || { read_options && share_with_gateways r "$dir/data/keys/secrets"; }
}

# run_filtered ARGUMENT…: if there is a --jq option, runs the command with --json instead, filters its output and exits
run_filtered() {
	local arguments=() taken
	while [ $# -gt 0 ] && [ "$1" != -- ]; do
		taken=1
		[ "$1" != -q ] || set -- --jq "${@:2}"
		if [ "${1%%=*}" = --jq ]; then take_option '[--jq EXPR]' "${@:1:2}"; else arguments+=("$1"); fi
		shift $taken
	done
	[ -n "${flag[jq]-}" ] || return 0
	jq "${flag[jq]}" </dev/null || die "--jq: the expression is not valid"
	"$0" --json "${arguments[@]}" "$@" | jq -rc "${flag[jq]}" | printable
	exit
}

run_command() {
	local synopsis name
	find_command "$@"
	if ! declare -F "${name// /_}" >/dev/null; then
		run_metadb "$@"
		return
	fi
	read -ra words <<<"$name"
	case $name in
	promote) operand_hint=" (did you mean \`packhouse copy\` or \`packhouse user promote\`?)" ;;
	invite) operand_hint=" (did you mean \`packhouse org invite\`?)" ;;
	esac
	parse_arguments print_command_help "packhouse $synopsis" '[--json] [--yes] [--dir DIR]' "${global_options[@]}" \
		"${@:${#words[@]}+1}"
	dir=$(absolute_path "${flag[dir]-$dir}") || exit
	[ "$name" = logs ] || command -v jq >/dev/null || die "jq is missing: apt-get install jq"
	[[ $name = @(logs|restore|backup verify) ]] || check_config
	[[ $name = @(restore|backup verify) ]] || check_registry
	[[ $name != @(restore|refresh|promote|leave) ]] || check_registry_owner "$0 $name"
	"${name// /_}" "${words[@]}"
}

# seconds_of DURATION: decodes the normal form that --dump prints
seconds_of() {
	local number=${1%%[a-z]*}
	case $1 in
	*ms) echo $((number / 1000)) ;;
	*s) echo "$number" ;;
	*m) echo $((number * 60)) ;;
	*h) echo $((number * 3600)) ;;
	*d) echo $((number * 86400)) ;;
	esac
}

# duration_option NAME days|hours MAX: prints the option's value as a number of days or hours. A value with a unit is
# parsed as a setting, which also works with the installed programs of the previous release.
duration_option() {
	local count=${flag[$1]} unit=3600 seconds limit=
	[ "$2" = hours ] || unit=86400
	if [[ $count = *[[:alpha:]]* ]]; then
		check_registry
		seconds=$(seconds_of "$(metadb --dump "--keeper.trash_window=$count" 2>/dev/null |
			sed -n 's/^keeper\.trash_window = //p')")
		count=$((seconds % unit == 0 ? seconds / unit : 0))
	fi
	(($3 * unit <= 365 * 86400)) || limit=' (at most 365d)' # the maximum of that setting
	is_number "$count" 1 "$3" ||
		usage_error "--$1 ${flag[$1]}: expected a number of $2 from 1 to $3, or a duration such as 2w$limit"
	echo $((10#$count))
}
