# shellcheck shell=bash
# Generates the release's SBOM in CycloneDX format: the image's Debian packages with their versions and licenses, and
# which of them the programs link against.
#
# Reads: root, version, build_dir, program_paths, sysroot, triplet.

# list_licenses FILE: prints the licenses of a machine-readable copyright file
list_licenses() {
	! grep -q '^Format: ' "$1" 2>/dev/null ||
		sed -nE 's/^License: *([A-Za-z0-9.+-]+).*/\1/p' "$1" | LC_ALL=C sort -u
}

# list_records DIRECTORY: prints one JSON object per package, with its dpkg fields and licenses
list_records() {
	local file
	for file in "$1"/var/lib/dpkg/status.d/*; do
		# shellcheck disable=SC2016 # jq's variables
		jq -Rn --arg licences "$(list_licenses "$1/usr/share/doc/${file##*/}/copyright")" '
			[inputs | capture("^(?<key>[A-Z][A-Za-z-]*): (?<value>.*)$")] | from_entries |
			.licences = ($licences | split("\n"))' "$file" || return 1
	done
}

# list_tools: prints "PACKAGE VERSION" for the toolchain, which is needed to reproduce the build
list_tools() {
	local names
	mapfile -t names < <(list_packages build | tr '|' '\n')
	[ -z "$sysroot" ] || names+=(clang-22 "binutils-${triplet//_/-}")
	tr ' =' '\n ' <"$root/build/toolchain/installed"
	# shellcheck disable=SC2016 # dpkg's fields
	local query=(dpkg-query -W '-f=${Package} ${Version}\n' "${names[@]}" patchelf)
	{ in_target "${query[@]}"; "${query[@]}"; } 2>/dev/null | LC_ALL=C sort -suk 1,1
}

list_linked() {
	list_needed "${program_paths[@]/#/$build_dir/}" | in_target packages_of_libraries
	list_compiled_in
}

# The jq program that turns the output of list_records into the SBOM.
# shellcheck disable=SC2016 # jq's variables
sbom_of_records='
def reference: "pkg:deb/debian/\(.Package)@\(.Version | @uri)?arch=\(.Architecture)&distro=\($debian)" +
	if .Source then "&upstream=\(.Source | sub(" .*"; ""))" else "" end;
(map({key: .Package, value: reference}) | from_entries) as $known |
def refer: map($known[.] | values) | unique;
def needed: [.Depends, ."Pre-Depends" | values | split(", *"; "")[] | sub("[ :|(].*"; "")];
{
	bomFormat: "CycloneDX", specVersion: "1.5", serialNumber: "urn:uuid:\($serial)", version: 1,
	metadata: {
		timestamp: $time,
		component: {type: "application", "bom-ref": "packhouse", name: "packhouse", version: $version,
			licenses: [{license: {id: "Apache-2.0"}}]},
		properties: ($tools | split("\n") | map({name: "packhouse:built-with", value: .}))
	},
	components: map({
		type: "library", "bom-ref": reference, name: .Package, version: .Version, purl: reference,
		licenses: (.licences | map({license: {name: .}}))
	} | if .licenses == [] then del(.licenses) else . end),
	dependencies: ([{ref: "packhouse", dependsOn: ($linked | split("\n") | refer)}] +
		map({ref: reference, dependsOn: (needed | refer)}))
}'

# print_sbom IMAGE DIRECTORY: the directory has the image's first layer
print_sbom() {
	local sum
	sum=$(sha256sum "$1" | cut -c 1-32)
	list_records "$2" | jq -s --arg version "$version" --arg linked "$(list_linked)" \
		--arg debian "debian-$(sed -nE 's/^VERSION_ID="?([0-9.]+).*/\1/p' /etc/os-release)" \
		--arg serial "$(sed -E 's/(.{8})(.{4})(.{4})(.{4})/\1-\2-\3-\4-/' <<<"$sum")" \
		--arg time "$(source_time +%Y-%m-%dT%H:%M:%SZ)" --arg tools "$(list_tools)" "$sbom_of_records"
}
