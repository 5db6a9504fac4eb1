# shellcheck shell=bash
# Generates the release's SBOM in CycloneDX format: the image's Debian packages with their versions and licenses, and
# which of them the programs link against.
#
# Reads: root, work, version, build_dir, program_paths.

# image_blob IMAGE DIGEST
image_blob() {
	tar -xOf "$1" "blobs/${2/://}"
}

# unpack_records IMAGE DIRECTORY: extracts the dpkg records and copyright files from the image's first layer
unpack_records() {
	local manifest layer
	manifest=$(tar -xOf "$1" index.json | jq -r '.manifests[0].digest') &&
		layer=$(image_blob "$1" "$manifest" | jq -r '.layers[0].digest') && mkdir -p "$2" &&
		image_blob "$1" "$layer" | tar -xzf - -C "$2" ./var/lib/dpkg/status.d ./usr/share/doc
}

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
	mapfile -t -O ${#names[@]} names < <(dpkg-query -S "$(readlink -f "$(command -v gcc)")" | cut -d : -f 1)
	dpkg-query -W -f='${Package} ${Version}\n' "${names[@]}" binutils 2>/dev/null | LC_ALL=C sort -u
}

list_linked() {
	readelf -d "${program_paths[@]/#/$build_dir/}" | sed -nE 's/.*\(NEEDED\).*\[(.*)\]/\1/p' | packages_of_libraries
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

# print_sbom IMAGE
print_sbom() {
	local sum
	unpack_records "$1" "$work/records" || return 1
	sum=$(sha256sum "$1" | cut -c 1-32)
	list_records "$work/records" | jq -s --arg version "$version" --arg linked "$(list_linked)" \
		--arg debian "debian-$(sed -nE 's/^VERSION_ID="?([0-9.]+).*/\1/p' /etc/os-release)" \
		--arg serial "$(sed -E 's/(.{8})(.{4})(.{4})(.{4})/\1-\2-\3-\4-/' <<<"$sum")" \
		--arg time "$(source_time +%Y-%m-%dT%H:%M:%SZ)" --arg tools "$(list_tools)" "$sbom_of_records"
}
