# shellcheck shell=bash
# Words every script of deploy/ uses: say, warn, die, and what may not be in a path.

# has_source: is this a clone? Where a package or `cmake --install` has put the scripts, there is nothing to build.
has_source() {
	[ -e "$root/CMakeLists.txt" ]
}

# What people type, and the registry directory: each clone has its own; an installed package has one for the machine.
# shellcheck disable=SC2034 # not every script names both
if has_source; then
	up=deploy/up down=deploy/down standard_dir=$root/var
else
	up="packhouse up" down="packhouse down" standard_dir=/var/lib/packhouse
fi
# shellcheck disable=SC2034 # not every script acts on a registry
default_dir=${PACKHOUSE_DIR:-$standard_dir}

# note_ignored_url: for a server command without --dir, if the client's commands would act on another registry
note_ignored_url() {
	[[ -n ${PACKHOUSE_URL-} && -z ${PACKHOUSE_DIR-} ]] || return 0
	grep -qsiF "_URL='${PACKHOUSE_URL%/}'" "$dir/packhouse.env" ||
		grep -qsixF "gateway.public_url = ${PACKHOUSE_URL%/}" "$dir/packhouse.conf" ||
		say "note: this command cannot use PACKHOUSE_URL, and acts on the registry in $dir"
}

# printable [SED-OPTION]: copies stdin and escapes control characters except newlines and tabs, as
# proto/base/utf8.h describes. Stray continuation bytes, which a terminal may read as C1 controls, become "?".
printable() {
	local code rules=() tail='[\x80-\xbf]'
	for code in {0..8} {11..31} 127; do
		printf -v 'rules[code]' 's/\\x%02x/\\\\u%04x/g' "$code" "$code"
	done
	for code in {128..159}; do
		printf -v 'rules[code]' 's/\\xc2\\x%02x/\\\\u%04x/g' "$code" "$code"
	done
	for code in 0x200{e,f} 0x202{8,9,a,b,c,d,e} 0x206{6..9}; do
		printf -v 'rules[code]' 's/\\xe2\\x%02x\\x%02x/\\\\u%04x/g' $((code >> 6 & 63 | 128)) \
			$((code & 63 | 128)) "$code"
	done
	LC_ALL=C sed -E "$@" "${rules[@]/#/-e}" -e 's/\xd8\x9c/\\u061c/g' \
		-e "s/(^|[^\x80-\xff]|[\xc2-\xdf]$tail|[\xe0-\xef]$tail{2}|[\xf0-\xf7]$tail{3})$tail+/\1?/g"
}

# Says what is being done. Goes to stderr, so that stdout stays free for what is asked for.
say() {
	[ -z "${progress_pid-}" ] || printf '\e[K' >&2 # erases a progress bar
	if [[ $* = *[![:ascii:]]* || $* = *[[:cntrl:]]* ]]; then
		printf '%s\n' "$*" | printable >&2
	else
		printf '%s\n' "$*" >&2
	fi
}

die() {
	# shellcheck disable=SC2034 # for EXIT traps
	fatal_error=$*
	say "${program:-deploy/${0##*/}}: $*"
	exit 1
}

# die_with_tail LOG MESSAGE…: prints the end of LOG first. Ninja's progress lines are omitted, because the jobs that
# finish after a failed one could displace its error.
die_with_tail() {
	grep -av '^\[[0-9]*/[0-9]*\] ' "$1" | tail -n 20 | sed 's/^/    /' | printable >&2
	die "${*:2} (full log: $1)"
}

# A cluster's folder appears in configuration files, in command lines and in what users copy from the screen.
# Restricting its letters is simpler than quoting right in all of them.
check_path_letters() {
	case $1 in
	*[!A-Za-z0-9/._+@%=,-]*)
		die "$1: the path may contain only letters, digits and /._+@%=,- (choose another with --dir)"
		;;
	esac
}

# absolute_path PATH: prints it with symbolic links resolved. Call it as `path=$(absolute_path …) || exit`: an empty
# result would turn "$path/name" into a name in the root directory.
absolute_path() {
	[ -n "$1" ] || die "a path is empty"
	realpath -m -- "$1" || die "cannot resolve the path $1"
}

# is_number TEXT LOWEST HIGHEST
is_number() {
	[[ $1 =~ ^[0-9]{1,9}$ ]] && ((10#$1 >= $2 && 10#$1 <= $3))
}

# The user and group that run this script, as an OWNER for install_file.
# shellcheck disable=SC2034 # not every script writes files
caller=$EUID:${GROUPS[0]}

# durably COMMAND… PATH: runs a command that creates, renames or deletes PATH, and then syncs the parent directory
durably() {
	local path=${*: -1}
	[[ $path = */* ]] || path=./$path
	"$@" && sync -- "${path%/*}/"
}

# sync_tree PATH [PREFIX…]: makes a file, or a directory with its contents, durable. PREFIX selects the user.
sync_tree() {
	(cd "${1%/*}/" && "${@:2}" find "./${1##*/}" '(' -type f -o -type d ')' -exec sync {} +)
}

# replace_file FILE MODE [OWNER]: replaces FILE with stdin, atomically and durably. Only root sets OWNER ("user:group").
# An unchanged file is only synced, because its writer may have been interrupted. install_owned runs this function in
# another shell.
replace_file() {
	local file=$1 owner=${3-} text old nul='' LC_ALL=C
	[[ $file = */* ]] || file=./$file
	[ $EUID = 0 ] || owner=
	! IFS= read -rd '' text || nul='\0' # binary data, which is not compared
	[ -v text ] || return 1             # a read error
	if [[ -z $nul && -f $file && -r $file ]] && ! IFS= read -rd '' old <"$file" && [[ ${old-=$text} = "$text" &&
		$(stat -c ' %#a %u:%g  %#a %U:%G ' -- "$file") = *" $2 ${owner:+$owner }"* ]]; then
		sync -- "$file" "${file%/*}/"
		return
	fi
	(umask 077 && { printf '%s%b' "$text" "$nul" && { [ -z "$nul" ] || exec cat; }; } >"$file.new") &&
		chmod "$2" -- "$file.new" && { [ -z "$owner" ] || chown "$owner" -- "$file.new"; } &&
		sync -- "$file.new" && durably mv -fT -- "$file.new" "$file"
}

# install_file FILE MODE OWNER: replace_file, which ends the script if it fails, also as the last command of a pipeline
shopt -s lastpipe
install_file() {
	replace_file "$@" || die "cannot write $1"
}

# is_made_folder NAME FOLDER: has deploy/up made it on a disk, for this daemon? Another one may hold more than its data.
is_made_folder() {
	[[ $2 =~ ^/.*/$1\.[A-Za-z0-9]{6}$ ]]
}

# plain_text NAME: copies stdin as UTF-8 without a byte-order mark or carriage returns, like proto/base/plain_text.h,
# for scripts that run before the programs are installed. NAME is for the error message.
plain_text() {
	local hex encoding=UTF-8
	hex=$(basenc --base16 -w 0) || die "cannot read $1"
	case $hex in
	FFFE0000* | 0000FEFF*) die "$1 is UTF-32; save it as UTF-8" ;;
	FFFE* | FEFF*) encoding=UTF-16 ;;
	00* | ??00*) die "$1 is UTF-16 without a byte-order mark; save it as UTF-8" ;;
	esac
	printf %s "${hex#EFBBBF}" | basenc --base16 -d | iconv -f "$encoding" -t UTF-8 2>/dev/null | tr -d '\r'
	[ "${PIPESTATUS[2]}" = 0 ] || die "$1 is not valid $encoding; save it as UTF-8"
}

# read_pair: reads the next `name=value` from stdin into name and value, as people write it: with blanks around,
# comments, empty lines, line ends of other systems and none at the end
read_pair() {
	local line=
	while read -r line || [ -n "$line" ]; do
		line=${line#$'\xef\xbb\xbf'}
		line=${line%$'\r'}
		name=${line%%=*}
		name=${name%"${name##*[![:blank:]]}"}
		value=${line#*=}
		value=${value#"${value%%[![:blank:]]*}"}
		value=${value%"${value##*[![:blank:]]}"}
		[[ $line != '#'* && $line = *[![:blank:]]* ]] || continue
		[[ $line = *=* ]] || value=
		return 0
	done
	return 1
}
