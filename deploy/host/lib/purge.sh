# shellcheck shell=bash
# `down --purge`: says what it will delete, asks, and deletes the registry's directories.

# list_made_folders: prints the directories that deploy/up has created on other disks, each followed by a NUL byte
list_made_folders() {
	local link name folder
	for link in "$dir"/data/storage-*; do
		name=${link##*/}
		! folder=$(readlink "$link") || ! is_made_folder "${name%%.*}" "$folder" || printf '%s\0' "$folder"
	done
}

# describe_images: fails if the database does not answer. The platforms and attachments of an image are not counted.
describe_images() (
	settle_account
	settle_postgres
	query_registry "SELECT format('%s image%s in %s package%s', images, CASE WHEN images <> 1 THEN 's' END,
			packages, CASE WHEN packages <> 1 THEN 's' END)
		FROM (SELECT count(*) AS images, count(DISTINCT p.id) AS packages
			FROM package p JOIN manifest m ON m.package_id = p.id
			WHERE p.deleted_at IS NULL AND m.deleted_at IS NULL AND m.subject_digest IS NULL
			AND NOT EXISTS (SELECT FROM manifest_child c
				WHERE (c.package_id, c.algorithm, c.digest) = (p.id, m.algorithm, m.digest))) n"
)

# describe_purge: also works if the settings are damaged, or an interrupted purge has deleted most files
describe_purge() {
	local images folder
	! (read_options) 2>/dev/null || read_options
	if is_joined; then
		echo "This permanently deletes this host's data in $dir, with its replicas of the registry's images."
	elif images=$(describe_images 2>/dev/null); then
		echo "This permanently deletes the registry in $dir, with $images."
	else
		echo "This permanently deletes the registry in $dir, with all its images. They cannot be counted," \
			"because its database is stopped or does not answer."
	fi
	list_made_folders | while IFS= read -rd '' folder; do
		echo "It also deletes the layers in $folder."
	done
	[ -z "${setting[bucket.url]-}" ] || echo "It does not delete the objects in the bucket ${setting[bucket.url]}."
	runs_postgres || is_joined || echo "It does not delete the external database."
}

confirm_purge() {
	[ -n "${flag[yes]-}" ] || confirm "$(describe_purge | printable)"
}

# purge_registry: an interrupted `down --purge` or `leave` can be repeated while packhouse.options and `left` exist
purge_registry() {
	local folder
	list_made_folders | while IFS= read -rd '' folder; do
		[ ! -e "$folder" ] || durably rm -rf "$folder" || die "could not remove all of $folder"
	done
	find "$dir" -mindepth 1 -maxdepth 1 ! -name packhouse.options ! -name left -exec rm -rf {} + && sync "$dir" &&
		durably rm -rf "$dir" || die "could not remove all of $dir"
	say "removed $dir"
}
