# shellcheck shell=bash disable=SC2154
# Builds the image and the files with which Docker Compose runs a release. The image replaces both targets of
# deploy/Dockerfile, so it also contains PostgreSQL and the scripts of deploy/compose.
#
# Reads: root, work, version.

# list_compose_packages: the list image-compose and its libraries, without those for Perl and for PostgreSQL's JIT
list_compose_packages() {
	local names
	mapfile -t names < <(list_packages image-compose)
	mapfile -t names < <(choose_packages "${names[@]}")
	printf '%s\n' "${names[@]}"
	apt-get --simulate --no-install-recommends -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= \
		install "${names[@]}" | sed -nE 's/^Inst (lib[^ ]*|postgresql-client-[0-9]+) .*/\1/p' |
		grep -vE 'perl|llvm|libz3|l10n'
}

# configure_compose_root: puts PostgreSQL on the PATH, and removes its JIT compiler and all setuid bits
configure_compose_root() {
	rm -rf usr/lib/postgresql/*/lib/{llvmjit*,bitcode} && ln -sr usr/lib/postgresql/*/bin/* usr/bin/ &&
		chmod -R ug-s .
}

# make_compose_layers: "scripts", and "volumes" with the mount points, whose owner a new volume inherits
make_compose_layers() {
	local home=$work/scripts/usr/lib/packhouse/deploy
	install -D -m 0755 -t "$work/scripts/usr/bin" "$root"/deploy/compose/* &&
		install -D -m 0644 -t "$home/chart" "$root"/deploy/chart/{backup,database-start}.sh &&
		install -D -m 0644 -t "$home/chart/sql" "$root"/deploy/chart/sql/* &&
		install -D -m 0644 -t "$home/host/lib" "$root"/deploy/host/lib/{age,common}.sh &&
		mkdir -p "$work"/volumes/{data,token,volumes/{database,keeper,gateway,storage-{1..3}}} ||
		die "could not copy the scripts"
}

# write_compose_files DIRECTORY: copies deploy/compose*.yaml, with the release's image in place of the builds
write_compose_files() {
	local file image="image: localhost/packhouse-compose:$version"
	local load="docker load --input packhouse-compose-$version-ARCHITECTURE.tar"
	for file in "$root"/deploy/compose{,.bucket,.scanner}.yaml; do
		sed -E -e '/^x-build:/,/^$/d' -e '/^ *build: \*build$/d' \
			-e "s|# The setup service builds.*|# $load|" \
			-e "s|image: .*-server$|$image|" \
			-e "s|^( *)build: .*target: database.*|\1$image\n\1pull_policy: never\n\1stop_signal: SIGINT|" \
			"$file" >"$1/${file##*/}" || die "cannot write to $1"
	done
}
