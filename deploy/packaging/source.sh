# shellcheck shell=bash
# Determines the version and commit of the sources. A clone asks git. A source archive has the file .commit, which `git
# archive` and deploy/release fill in.

source_version() {
	sed -n 's/^project(packhouse VERSION \([0-9.]*\).*/\1/p' "$root/CMakeLists.txt"
}

# source_commit: prints "HASH SECONDS TAG", or "- 0" if the sources are neither a clone nor an archive of one
source_commit() {
	local line
	if [ -e "$root/.git" ]; then
		line="$(git -C "$root" log -1 --format='%H %ct' 2>/dev/null)"
		line+=" $(git -C "$root" tag --points-at HEAD --list "v$(source_version)" 2>/dev/null)"
	else
		line=$(cat "$root/.commit" 2>/dev/null)
	fi
	[[ $line =~ ^[0-9a-f]{40,64}\ [0-9]{1,12}\  ]] || line="- 0 "
	echo "$line"
}

# source_time FORMAT: prints the commit time
source_time() {
	local seconds
	read -r _ seconds _ < <(source_commit)
	date -u -d "@${SOURCE_DATE_EPOCH:-$seconds}" "$1"
}

# source_revision: prints the commit hash, or nothing if it is unknown or files have been modified
source_revision() {
	local revision
	[ ! -e "$root/.git" ] || [ -z "$(git -C "$root" status --porcelain --untracked-files=no 2>&1)" ] || return 0
	read -r revision _ < <(source_commit)
	[ "$revision" = - ] || echo "$revision"
}

# is_release: succeeds if this commit has the tag of its version
is_release() {
	local tag
	read -r _ _ tag < <(source_commit)
	[ "$tag" = "v$(source_version)" ]
}

# write_version VERSION DIRECTORY: replaces the version in every source file that contains it
write_version() {
	local plain=$2/deploy/kustomize/packhouse.yaml job
	sed -i "s/^project(packhouse VERSION [0-9.]*/project(packhouse VERSION $1/" "$2/CMakeLists.txt" &&
		sed -i -E "s/^(version|appVersion): .*/\1: $1/" "$2/deploy/chart/Chart.yaml" &&
		sed -i -E "s/(app.kubernetes.io\/version:) .*/\1 \"$1\"/" "$plain" &&
		sed -i -E "s/(\/packhouse:)[0-9]+\.[0-9]+\.[0-9]+/\1$1/" "$plain" \
			"$2/deploy/docs/kubernetes.md" "$2/deploy/chart/examples/airgapped.yaml" || return 1
	# The setup job's name ends with a hash of its pod template, as in the chart.
	job=$(sed -n '/^  name: packhouse-setup-/,/^---/p' "$plain" | sed '1,/^  template:/d; /^---/d; s/^    //')
	job=$(printf %s "$job" | sha256sum)
	sed -i -E "s/^(  name: packhouse-setup-)[0-9a-f]{8} /\1${job:0:8} /" "$plain"
}

# list_compiled_in: the packages whose sources the programs contain. Debian 12 has no llhttp library.
list_compiled_in() {
	[[ ! -e $build_dir/gateway/libllhttp.a || ${program_paths[*]} != *gateway* ]] || echo node-llhttp
}
