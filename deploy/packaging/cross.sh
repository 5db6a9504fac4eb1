# shellcheck shell=bash disable=SC2154
# Building for another architecture. Its Debian packages are unpacked in build/sysroots/ARCHITECTURE, which has its own
# apt and dpkg databases, so this machine needs neither multiarch packages nor a binfmt handler.
#
# Reads: root, and for build_for_target also flag, build_dir and program_paths.

declare -A processors=([amd64]=x86_64 [arm64]=aarch64)

# select_architecture ARCHITECTURE: by default this machine's. Sets `architecture` and `triplet`, and for another
# architecture also `sysroot` and `emulator`.
select_architecture() {
	local own
	own=$(dpkg --print-architecture) ||
		die "packages and images are built on Debian; on other systems, use cmake --install"
	architecture=${1:-$own} sysroot='' emulator=()
	if [ "$architecture" = "$own" ]; then
		triplet=$(uname -m)-linux-gnu
		return
	fi
	[[ $architecture = @(amd64|arm64) ]] || die "--architecture $architecture: use amd64 or arm64"
	triplet=${processors[$architecture]}-linux-gnu
	sysroot=$(realpath -m "$root/build/sysroots/$architecture")
	emulator=("qemu-${processors[$architecture]}" -L "$sysroot")
}

# in_target COMMAND...: runs it with apt, dpkg-query and cmake set up for the selected architecture
in_target() {
	if [ -z "$sysroot" ]; then
		"$@"
	else
		APT_CONFIG=$sysroot.apt/apt.conf DPKG_ADMINDIR=$sysroot/var/lib/dpkg \
			CMAKE_TOOLCHAIN_FILE=$sysroot/toolchain.cmake "$@"
	fi
}

# list_needed FILE...: prints the names of the libraries that these files load directly
list_needed() {
	readelf -d "$@" | sed -nE 's/.*\(NEEDED\).*\[(.*)\]/\1/p'
}

# list_libraries DIRECTORY FILE...: also follows the libraries in DIRECTORY, like ldd for any architecture
list_libraries() {
	local directory=$1 name seen=' '
	while shift && [ $# -gt 0 ]; do
		for name in $(list_needed "$1"); do
			[[ $seen != *" $name "* ]] || continue
			seen+="$name "
			echo "$name"
			set -- "$@" "$directory/$name"
		done
	done
}

# strip_program FILE OUTPUT
strip_program() {
	"$triplet-strip" -o "$2" "$1" && chmod 755 "$2" || die "could not strip $1"
}

# update_target_lists: fetches the package lists for `architecture` from this machine's Debian archives
update_target_lists() {
	local apt=$sysroot.apt
	mkdir -p "$apt"/{lists,archives}/partial || die "cannot write to $apt"
	# shellcheck disable=SC2016 # apt's own variables
	apt-get indextargets --format 'deb $(REPO_URI) $(CODENAME) main' 'Origin: Debian' | sort -u >"$apt/sources.list"
	[ -s "$apt/sources.list" ] || die "apt has no package lists of Debian: run apt-get update"
	cat >"$apt/apt.conf" <<-TEXT
		APT { Architecture "$architecture"; Architectures { "$architecture"; }; Sandbox::User "$(id -un)"; };
		Dir::Etc { SourceList "$apt/sources.list"; SourceParts "/dev/null"; };
		Dir::State { Lists "$apt/lists"; status "/dev/null"; };
		Dir::Cache "$apt";
		Acquire::Languages "none";
	TEXT
	in_target timeout 900 apt-get -qq update --error-on=any >&2 ||
		die "apt-get could not download the package lists for $architecture"
}

# add_to_sysroot FILE: unpacks a package without running its scripts, and records it for dpkg-query
add_to_sysroot() {
	local package database=$sysroot/var/lib/dpkg
	dpkg-deb --field "$1" Package Version Architecture Maintainer Description >"$database/record" &&
		read -r _ package <"$database/record" || return 1
	printf '%s\nStatus: install ok installed\n\n' "$(<"$database/record")" >>"$database/status"
	dpkg-deb --fsys-tarfile "$1" |
		tar -xv -C "$sysroot" --touch --keep-directory-symlink --no-same-owner --exclude=./usr/share/man |
		sed 's/^\.//; s/\/$//; /^$/d' >"$database/info/$package.list"
}

write_toolchain() {
	cat >"$sysroot/toolchain.cmake" <<-TEXT
		set(CMAKE_SYSTEM_NAME Linux)
		set(CMAKE_SYSTEM_PROCESSOR ${processors[$architecture]})
		set(CMAKE_C_COMPILER clang-22)
		set(CMAKE_C_COMPILER_TARGET $triplet)
		set(CMAKE_SYSROOT "$sysroot")
		set(CMAKE_CROSSCOMPILING_EMULATOR "${emulator[0]};-L;$sysroot" CACHE STRING "")
		set(CMAKE_FIND_ROOT_PATH_MODE_PROGRAM NEVER)
		set(CMAKE_FIND_ROOT_PATH_MODE_LIBRARY ONLY)
		set(CMAKE_FIND_ROOT_PATH_MODE_INCLUDE ONLY)
		set(CMAKE_SKIP_RPATH ON)
		set(ENV{PKG_CONFIG_SYSROOT_DIR} "$sysroot")
		set(ENV{PKG_CONFIG_LIBDIR} "$sysroot/usr/lib/$triplet/pkgconfig:$sysroot/usr/share/pkgconfig")
		add_compile_options("-ffile-prefix-map=$sysroot=")
	TEXT
}

# update_sysroot: unpacks the current versions of the libraries, unless they are already there
update_sysroot() {
	local packages wanted file link
	local install=(in_target timeout 1800 apt-get -qq install --no-install-recommends)
	update_target_lists
	mapfile -t packages < <(list_packages build test-basic && echo 'libgcc-14-dev|libgcc-12-dev')
	mapfile -t packages < <(in_target choose_packages "${packages[@]}" | grep -e '-dev$')
	# apt prints 'URL' FILE SIZE HASH, but only for files that are not in the given directory.
	wanted=$("${install[@]}" --print-uris -o "Dir::Cache::Archives=$sysroot.apt/lists" "${packages[@]}" |
		awk '{ print $2 }' | sort) && [ -n "$wanted" ] ||
		die "apt cannot resolve the packages of deploy/packages/build for $architecture"
	[ "$(cat "$sysroot/packages" 2>/dev/null)" != "$wanted" ] || return 0
	say "downloading the libraries for $architecture"
	"${install[@]}" --yes --download-only "${packages[@]}" >&2 || die "apt-get could not download the packages"
	rm -rf "$sysroot" && mkdir -p "$sysroot"/{usr/{bin,sbin,lib,lib64},var/lib/dpkg/info} &&
		ln -s usr/bin usr/sbin usr/lib usr/lib64 "$sysroot" || die "cannot write to $sysroot"
	for file in $wanted; do
		add_to_sysroot "$sysroot.apt/archives/$file" || die "could not unpack $file"
	done
	# An absolute link would lead to a file of this machine.
	while read -r link; do
		ln -sfnr "$sysroot$(readlink "$link")" "$link"
	done < <(find "$sysroot" -type l -lname '/*')
	echo "$wanted" >"$sysroot/packages"
}

# prepare_build NO_INSTALL: installs the compiler and the libraries for the selected architecture. If NO_INSTALL is not
# empty, it installs no Debian package, and keeps an existing sysroot.
prepare_build() {
	require_toolchain
	[ -n "$1" ] || install_packages build ${sysroot:+"cross-$architecture"}
	[ -n "$sysroot" ] || return 0
	[[ -n $1 && -e $sysroot/packages ]] || update_sysroot
	[ -e "$sysroot/toolchain.cmake" ] || write_toolchain
}

# build_for_target: builds program_paths, as the options --no-install and --no-build allow
build_for_target() {
	local machine=${processors[$architecture]-}
	prepare_build "${flag[no-install]-}"
	if [ -z "${flag[no-build]-}" ]; then in_target build_programs; else check_programs; fi
	[[ $(LC_ALL=C readelf -h "$build_dir/${program_paths[0]}" | tr A-Z- a-z_) = *"$machine"* ]] ||
		die "the programs in $build_dir are not for $architecture: choose another directory with --build-dir"
}
