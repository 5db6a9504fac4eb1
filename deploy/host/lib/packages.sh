# shellcheck shell=bash
# Debian packages: which are missing, and installing them without starting a service.
# The lists are plain files in deploy/packages/, one name a line, # begins a comment. `one | other` is a package that
# has another name in another Debian: what is installed of these counts, or the first that there is.

# list_packages LIST...: the names in these lists, those of one package as one|other
list_packages() {
	local list
	for list in "$@"; do
		sed -e 's/#.*//' -e 's/[[:space:]]//g' -e '/^$/d' "$root/deploy/packages/$list" ||
			die "cannot read deploy/packages/$list"
	done
}

# is_installed NAME|NAME...: one of these
is_installed() {
	local name
	for name in ${1//|/ }; do
		[ "$(dpkg-query -W -f='${db:Status-Status}' "$name" 2>/dev/null)" != installed ] || return 0
	done
	return 1
}

# list_missing_packages LIST...: those that are not installed
list_missing_packages() {
	local name
	list_packages "$@" | while read -r name; do
		is_installed "$name" || echo "$name"
	done
}

# choose_packages NAME|NAME... ...: of each the first that apt knows
choose_packages() {
	local names name
	for names in "$@"; do
		for name in ${names//|/ }; do
			! apt-cache show "$name" >/dev/null 2>&1 || break
		done
		echo "$name"
	done
}

# check_commands LIST...: for systems without apt. Prints the requirements, and fails if a command is missing that a
# list names in a `# command: NAME` comment. CMake checks the libraries, and settle_postgres checks PostgreSQL.
check_commands() {
	local name missing=()
	say "apt is not available, so nothing is installed. Packhouse needs the equivalents of these Debian packages:"
	list_packages "$@" | sed 's/.*|//' | paste -sd ' ' | fold -sw 100 | sed 's/^/  /' >&2
	while read -r name; do
		command -v "$name" >/dev/null || missing+=("$name")
	done < <(cd "$root/deploy/packages" && sed -n 's/.*# command: //p' "$@")
	[ ${#missing[@]} = 0 ] ||
		die "these commands are missing: ${missing[*]}; install them and run this again"
}

# install_packages LIST...: installs what is missing of them; does nothing when nothing is.
install_packages() {
	local missing names log as_root=()
	mapfile -t missing < <(list_missing_packages "$@")
	[ ${#missing[@]} -gt 0 ] || return 0
	if ! command -v apt-get >/dev/null; then
		check_commands "$@"
		return
	fi
	if [ "$(id -u)" != 0 ]; then
		mapfile -t names < <(choose_packages "${missing[@]}")
		command -v sudo >/dev/null ||
			die "these packages are missing and there is no sudo to install them; as root, run:" \
				"apt-get install --no-install-recommends ${names[*]}"
		as_root=(sudo)
	fi
	log=$(mktemp -t packhouse-packages-XXXXXX.log) || die "cannot create a log: set TMPDIR to a writable directory"
	say "installing the missing Debian packages${as_root[*]:+ with sudo} (log: $log)"
	# sudo prompts on the terminal, not on stderr.
	"${as_root[@]}" bash "$root/deploy/host/lib/install-quietly" ${install_options+"${install_options[@]}"} \
		"${missing[@]}" >"$log" 2>&1 ||
		die_with_tail "$log" "could not install ${missing[*]}: correct the error above, or install them" \
			"yourself, and run this command again"
}

# packages_of_libraries: of those that stdin names, one a line
packages_of_libraries() {
	local libraries directory=${triplet:-$HOSTTYPE-linux-gnu}
	mapfile -t libraries < <(sort -u)
	dpkg-query -S "${libraries[@]/#/*/$directory/}" | sed -n 's/^\([a-z0-9+.-]*\):.*/\1/p' | sort -u
}
