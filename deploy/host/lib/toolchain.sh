# shellcheck shell=bash disable=SC2154 # the caller sets root
# Provides the compiler and CMake that the build requires. Debian's are too old, so they come from conda-forge unless
# they are on the PATH.

toolchain_packages=(cmake=4.4.4 "gcc_impl_linux-${HOSTTYPE#x86_}=16.2.0" "binutils_impl_linux-${HOSTTYPE#x86_}=2.46.1")

# install_conda PREFIX SPEC…: installs conda-forge packages, unless they are already there. Prints why it cannot.
install_conda() (
	local prefix=$1
	shift
	[ "$(cat "$prefix/installed" 2>/dev/null)" != "$*" ] || exit 0
	command -v micromamba >/dev/null || { echo "micromamba is not on the PATH" && exit 1; }
	{ mkdir -p "${prefix%/*}" && exec 9>"$prefix.lock" && flock -w 3600 9; } 2>&1 || exit 1
	[ "$(cat "$prefix/installed" 2>/dev/null)" != "$*" ] || exit 0
	say "installing $* from conda-forge (log: $prefix.log)"
	trap 'echo "the installation was interrupted"; exit 1' INT
	for _ in 1 2; do # micromamba does not repeat a failed download
		rm -rf "$prefix"
		# After an interruption, micromamba rolls back and exits with 0.
		timeout --foreground 1800 micromamba create --yes --prefix "$prefix" --override-channels \
			--channel conda-forge "$@" >"$prefix.log" 2>&1 </dev/null &&
			compgen -G "$prefix/conda-meta/${1%%=*}-*.json" >/dev/null &&
			echo "$*" >"$prefix/installed" && exit
		sleep 2
	done
	rm -rf "$prefix"
	echo "micromamba failed: $(grep -m 1 -E '^(error|critical) ' "$prefix.log" | tr -s ' ') (log: $prefix.log)"
	exit 1
)

# list_unusable_tools: prints the commands that are missing, or older than CMakeLists.txt requires
list_unusable_tools() {
	local tools=()
	cmake -P /dev/stdin <<<'cmake_minimum_required(VERSION 4.4)' &>/dev/null || tools+=(cmake)
	# shellcheck disable=SC2086 # CC may contain a launcher or options
	${CC:-cc} -E - <<<$'#if __GNUC__ < 16 && __clang_major__ < 22\n#error\n#endif' &>/dev/null ||
		tools+=("${CC:+CC=}${CC:-cc}")
	echo "${tools[*]}"
}

# link_toolchain PREFIX: fills PREFIX/path, because PREFIX/bin would also replace the system's openssl and curl
link_toolchain() {
	local compiler=$HOSTTYPE-conda-linux-gnu-gcc
	# That file would give the programs a run path into PREFIX.
	rm -f "$1"/lib/gcc/*/*/specs && mkdir -p "$1/path" && ln -sf ../bin/{cmake,ctest} "$1/path" &&
		replace_file "$1/path/cc" 0755 <<-TEXT
			#!/bin/sh
			prefix=\${0%/path/cc}
			exec "\$prefix/bin/$compiler" --sysroot=/ "-ffile-prefix-map=\$prefix=" "\$@"
		TEXT
}

# install_toolchain: puts the pinned tools first on the PATH. It changes only build/toolchain.
install_toolchain() {
	local prefix reason
	prefix=$(realpath -m "$root/build/toolchain")
	reason=$(install_conda "$prefix" "${toolchain_packages[@]}") ||
		die "the build needs CMake 4.4 and GCC 16 (or clang 22), and could not install them: $reason." \
			"Put them or micromamba on the PATH, or use the Debian package or Docker Compose instead" \
			"(see deploy/docs/building.md)"
	[ -x "$prefix/path/cc" ] || (flock -w 60 9 && link_toolchain "$prefix") 9>"$prefix.lock" ||
		die "cannot write to $prefix"
	export PATH=$prefix/path:$PATH
	unset CC
	[ -z "$(list_unusable_tools)" ] ||
		die "the tools in $prefix do not run: delete that directory, and run this command again"
}

require_toolchain() {
	local tools
	tools=$(list_unusable_tools)
	[ -n "$tools" ] || return 0
	# Once the pinned tools are there, only a choice that they override is worth a line.
	[[ -z ${CC-} && -e $root/build/toolchain/path/cc ]] || say "missing or too old for the build: $tools"
	install_toolchain
}
