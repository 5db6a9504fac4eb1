# shellcheck shell=bash
# Writes the image's layers, configuration and manifest as an OCI image layout in one tar file.
#
# Reads: root, work, name, version, architecture, compose.

plain_tar=(tar --create --format=gnu --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner)

# add_blob FILE: moves the file into the layout under its digest, and prints the descriptor's `"digest": …, "size": …`
add_blob() {
	local sum
	sum=$(sha256sum "$1" | cut -d ' ' -f 1)
	printf '"digest": "sha256:%s", "size": %d' "$sum" "$(stat -c %s "$1")"
	mv "$1" "$layout/blobs/sha256/$sum"
}

# list_blob_paths DESCRIPTORS: prints their files as JSON strings, separated by commas
list_blob_paths() {
	grep -o '"sha256:[0-9a-f]*"' <<<"$1" | sed 's|sha256:|blobs/sha256/|' | paste -sd ,
}

# print_config IDS HISTORY: prints the image configuration
print_config() {
	local environment='"PATH=/usr/bin:/usr/sbin"'
	[ -z "${compose-}" ] || environment+=', "HOME=/data"'
	cat <<JSON
{"architecture": "$architecture", "os": "linux", "created": "$(source_time +%Y-%m-%dT%H:%M:%SZ)",
"config": {"User": "$image_user:$image_user", "Env": [$environment], "WorkingDir": "/${compose:+data}",
"Labels": {"org.opencontainers.image.title": "Packhouse", "org.opencontainers.image.version": "$version",
"org.opencontainers.image.revision": "$(source_revision)", "org.opencontainers.image.licenses": "Apache-2.0"}},
"rootfs": {"type": "layers", "diff_ids": [$1]}, "history": [$2]}
JSON
}

# write_archive DIRECTORY LAYER…: writes DIRECTORY.tar from the layers' directories in $work
write_archive() {
	local layout=$1 layer ids='' layers='' history='' type=application/vnd.oci.image config members
	shift
	mkdir -p "$layout/blobs/sha256" || exit 1
	say "packing the image"
	for layer in "$@"; do
		members=(.)
		[ "$layer" != volumes ] || members=(--owner="$image_user" --group="$image_user" data token volumes)
		"${plain_tar[@]}" --file "$work/$layer.tar" -C "$work/$layer" "${members[@]}" ||
			die "could not pack the image"
		ids+="${ids:+, }\"sha256:$(sha256sum "$work/$layer.tar" | cut -d ' ' -f 1)\""
		gzip -n "$work/$layer.tar" || die "could not pack the image"
		layers+="${layers:+, }{\"mediaType\": \"$type.layer.v1.tar+gzip\","
		layers+=" $(add_blob "$work/$layer.tar.gz")}"
		history+="${history:+, }{\"created_by\": \"deploy/image: $layer\"}"
	done
	print_config "$ids" "$history" >"$work/config"
	config="{\"mediaType\": \"$type.config.v1+json\", $(add_blob "$work/config")}"
	printf '{"schemaVersion": 2, "mediaType": "%s", "config": %s, "layers": [%s]}\n' \
		"$type.manifest.v1+json" "$config" "$layers" >"$work/manifest"
	# Without the containerd image store, `docker load` reads only this file.
	[ -z "${compose-}" ] ||
		printf '[{"Config": %s, "RepoTags": ["%s"], "Layers": [%s]}]\n' "$(list_blob_paths "$config")" "$name" \
			"$(list_blob_paths "$layers")" >"$layout/manifest.json"
	finish_archive "$type.manifest.v1+json" "$work/manifest" \
		"\"platform\": {\"architecture\": \"$architecture\", \"os\": \"linux\"},"
}

# merge_archives DIRECTORY ARCHIVE…: writes DIRECTORY.tar, a multi-platform image of these images
merge_archives() {
	local layout=$1 archive type=application/vnd.oci.image.index.v1+json
	shift
	mkdir "$layout" || exit 1
	for archive; do
		tar -xf "$archive" -C "$layout" && cat "$layout/index.json" || exit 1
	done | jq -cs --arg type "$type" \
		'{schemaVersion: 2, mediaType: $type, manifests: map(.manifests[0] | del(.annotations))}' \
		>"$work/index" || die "could not merge the images"
	finish_archive "$type" "$work/index"
}

# finish_archive MEDIA_TYPE FILE [FIELDS]: writes the archive, whose image is the manifest or index in FILE
finish_archive() {
	local blob
	blob=$(add_blob "$2")
	# containerd reads the first annotation; podman and skopeo read the second.
	cat >"$layout/index.json" <<JSON
{"schemaVersion": 2, "manifests": [{"mediaType": "$1", $blob,
${3-}
"annotations": {"io.containerd.image.name": "$name", "org.opencontainers.image.ref.name": "$name"}}]}
JSON
	echo '{"imageLayoutVersion": "1.0.0"}' >"$layout/oci-layout"
	"${plain_tar[@]}" --file "$layout.tar" -C "$layout" blobs index.json oci-layout ${compose:+manifest.json} ||
		die "could not pack the image"
	say "digest: $(sed -E 's/.*(sha256:[0-9a-f]+).*/\1/' <<<"$blob")"
}
