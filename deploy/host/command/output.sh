# shellcheck shell=bash
# The output of host commands, and the settings that they print.

declare -A environment=() # DIR/packhouse.env
answer=                   # a command's result as JSON

read_environment() {
	local name value
	[ ${#environment[@]} -eq 0 ] || return 0
	[ -e "$dir/packhouse.env" ] ||
		die "$dir/packhouse.env is missing: run \`packhouse up\` to finish the first start"
	[ -r "$dir/packhouse.env" ] ||
		die "cannot read $dir/packhouse.env: run this command as the user who started the registry"
	while read_pair; do
		value=${value#\'}
		environment[$name]=${value%\'}
	done <"$dir/packhouse.env"
}

# public_url: prints the URL at which users reach the registry
public_url() {
	local url
	url=$(read_setting gateway.public_url)
	echo "${url:-${environment[PACKHOUSE_URL]}}"
}

# json_object NAME=VALUE…: prints an object with the non-empty values
json_object() {
	jq -nc '[$ARGS.positional[] | index("=") as $at | {(.[:$at]): .[$at + 1:]} | select(.[] != "")] | add // {}' \
		--args "$@"
}

# disk_usage PATH: in bytes; 0 if it does not exist
disk_usage() {
	local kibibytes
	read -r kibibytes _ < <(du -skD -- "$1" 2>/dev/null)
	echo $((${kibibytes:-0} * 1024))
}

# format_size BYTES: in decimal units, as the client prints sizes
format_size() {
	awk -v size="$1" 'BEGIN {
		for (unit = 1; size >= 999.5; unit++) size /= 1000
		split("B kB MB GB TB PB EB", units)
		printf "%.3g %s\n", size, units[unit]
	}'
}

# format_usage PATH
format_usage() {
	format_size "$(disk_usage "$1")"
}

# show_done TEXT…: prints the text, or with --json the object in `answer`, or else one with the text
show_done() {
	if [ -n "${flag[json]-}" ]; then
		echo "${answer:-$(json_object "message=$*")}"
	else
		echo "$*"
	fi | printable
}
