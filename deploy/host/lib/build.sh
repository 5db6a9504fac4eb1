# shellcheck shell=bash
# Building the programs, and putting them where the cluster runs them: DIR/bin.
#
# They are copied because the account of the cluster may not be able to enter the clone (one below /root, say), and
# so that a build does not pull the program away from under a running cluster.

. "$root/deploy/host/lib/toolchain.sh"

client_path=deploy/client/packhouse-client
scanner_path=deploy/scanner/packhouse-scanner # optional, so it is not in program_paths
provider_path=deploy/client/packhouse-credential-provider # only for images and packages
program_paths=(gateway/packhouse-gateway storage/packhouse-storage metadb/packhouse-metadb "$client_path")
configure_options=() # for cmake, beside the usual ones

# recall_build_dir: without --build-dir, selects the directory that this clone last used for the registry. Programs that
# were built elsewhere cannot be rebuilt there, so they are used only until the source changes, as after `git pull`.
# DIR/.build is a file of its own, because earlier releases reject unknown lines in packhouse.options.
recall_build_dir() {
	local clone last changed
	[ -z "$build_dir" ] && { read -r clone && read -r last; } 2>/dev/null <"$dir/.build" &&
		[ "$clone" = "$root" ] || return 0
	if grep -qsxF "CMAKE_HOME_DIRECTORY:INTERNAL=$root" "$last/CMakeCache.txt"; then
		build_dir=$last
	elif [[ -x $last/${program_paths[0]} || -x $last/packhouse-gateway ]]; then
		changed=$(find "$root"/{CMakeLists.txt,deploy,gateway,metadb,proto,storage} -type f \
			-newer "$dir/.build" -print -quit 2>/dev/null)
		[[ -z $changed || $want_build = no ]] || return 0
		say "using the programs in $last again; to build them from this clone, pass --build-dir"
		build_dir=$last want_build=no keeps_build_record=yes
	fi
}

# remember_build_dir: backups and restores restart the registry from DIR/bin, which is not the operator's choice
remember_build_dir() {
	has_source && [[ -z ${keeps_build_record-} && $build_dir != "$dir/bin" ]] || return 0
	printf '%s\n' "$root" "$build_dir" | install_file "$dir/.build" 0644 "$caller"
}

# settle_programs: in a folder where they are installed, or where another registry runs them, they are side by side
# shellcheck disable=SC2154 # deploy/up sets want_build
settle_programs() {
	[ ! -x "$build_dir/packhouse-gateway" ] || program_paths=("${program_paths[@]##*/}")
	[ ! -x "$build_dir/packhouse-gateway" ] || scanner_path=${scanner_path##*/}
	# The programs of an older release do not include the client.
	[[ $want_build = yes || -x $build_dir/${program_paths[-1]} ]] || unset 'program_paths[-1]'
}

# build_programs [TARGET…]: builds program_paths and these targets
# shellcheck disable=SC2120
build_programs() {
	local log=$build_dir/build.log remedy="correct the error above, and run this command again"
	require_toolchain
	# The previous log may belong to root.
	mkdir -p "$build_dir" && rm -f "$log" && : >"$log" ||
		die "cannot write to $build_dir: run this command as its owner, or use --build-dir"
	say "building the programs, which can take a few minutes (log: $log)"
	# A directory without that option would want the tests' packages, too. Ninja fails in one that was configured
	# with tools that are too old or gone.
	if ! grep -qs '^PACKHOUSE_TESTS:' "$build_dir/CMakeCache.txt" ||
		! ninja -C "$build_dir" build.ninja >/dev/null 2>&1; then
		cmake --fresh -S "$root" -B "$build_dir" -G Ninja -DCMAKE_BUILD_TYPE=Release -DPACKHOUSE_TESTS=OFF \
			"${configure_options[@]}" >>"$log" 2>&1 ||
			die_with_tail "$log" "cmake failed: $remedy${compose_advice:+. $compose_advice}"
	fi
	ninja -C "$build_dir" "${program_paths[@]}" "$@" >>"$log" 2>&1 ||
		die_with_tail "$log" "the build failed: $remedy"
}

# Refuses a build folder without programs, when none are to be built.
check_programs() {
	local path
	for path in "${program_paths[@]}"; do
		[ -x "$build_dir/$path" ] ||
			die "$build_dir/$path is missing: run $up without --no-build to build it"
	done
}

# install_programs PATH…: copies the programs that changed from the build directory to DIR/bin
# shellcheck disable=SC2154 # deploy/up sets the folder
install_programs() {
	local path file
	for path; do
		file=$dir/bin/${path##*/}
		cmp -s "$build_dir/$path" "$file" && continue
		[ ! -e "$file" ] || say "updating the program ${path##*/}"
		install_file "$file" 0755 "$caller" <"$build_dir/$path"
	done
}
