# shellcheck shell=bash
# Finds the tags and referrers of a source repository that this registry lacks.
#
# The lists are files in $work, sorted for `join`. `tags` has all source tags, `lead` their digests (TAG DIGEST), and
# `wanted` those to copy. `moved` has the wanted tags that exist here with another digest.

oci=application/vnd.oci.image docker=application/vnd.docker.distribution.manifest
accept="Accept: $oci.index.v1+json, $oci.manifest.v1+json, $docker.list.v2+json, $docker.v2+json"
digest_shape='sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128}'

# shellcheck disable=SC2120 # other files pass arguments
sorted() {
	LC_ALL=C sort -u "$@"
}

# list_digests SIDE REPOSITORY <REFERENCES: prints `REFERENCE DIGEST` for those that exist. $work/told has all
# responses.
list_digests() {
	sed "s|^|$2/manifests/|" | fetch "$1" /dev/null -I -H "$accept" | tee "$work/told" |
		sed -nE "s/^200\|.*\/([^|/]*)\|($digest_shape)\|.*/\1 \2/p" | sorted
}

# list_missing <DIGESTS: the manifests that $package lacks
list_missing() {
	sed "s|^|$here/$package/manifests/|" | fetch here /dev/null -I -H "$accept" |
		sed -nE '/^200/!s/^[^|]*\|[^|]*\/([^|]*)\|.*/\1/p' | sorted
}

# list_tags: fails with `refusal`
list_tags() {
	log_in "$there/$name/tags/list"
	list_pages there "$there/$name/tags/list?n=1000" >"$work/list" || return 1
	jq -r '.tags[]?' "$work/list" | grep -xE '[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}' | sorted >"$work/tags"
}

# list_unresolved_tags: prints the source tags without a digest, except those that were deleted meanwhile
list_unresolved_tags() {
	LC_ALL=C join -v 1 "$work/tags" "$work/lead" >"$work/unclear"
	[ -s "$work/unclear" ] || return 0
	list_tags || [[ $refusal != *'(404)' ]] || : >"$work/tags"
	LC_ALL=C join "$work/unclear" "$work/tags"
}

# skip_unchecked_tags: reports the tags for which this registry did not respond, and leaves them unchanged
skip_unchecked_tags() {
	local tag
	sed -nE 's/^(000|429|5..)\|[^|]*\/([^|]*)\|.*/\2/p' "$work/told" | sorted >"$work/untold"
	while read -r tag; do
		record_result failed "$package:$tag" "cannot look up this tag: this registry is not responding"
	done <"$work/untold"
}

# describe_status STATUS: of a refused manifest request
describe_status() {
	local policy="a pull policy (vulnerabilities or signatures) blocks it; turn the policy off for the import"
	if [ "$1" = 412 ]; then echo "412: $policy"; else echo "$1"; fi
}

# find_wanted_tags: finds the tags to copy. New referrers of already imported images get the tag `-`.
find_wanted_tags() {
	local tag status
	list_digests there "$there/$name" <"$work/tags" >"$work/lead"
	sed -E 's/^([^|]*)\|[^|]*\/([^|]*)\|.*/\2 \1/' "$work/told" | sorted >"$work/statuses"
	while read -r tag status; do
		record_result failed "$package:$tag" \
			"$host returned no digest for this tag ($(describe_status "$status"))"
	done < <(list_unresolved_tags | LC_ALL=C join -a 1 - "$work/statuses")
	list_digests here "$here/$package" <"$work/tags" >"$work/ours"
	skip_unchecked_tags
	LC_ALL=C comm -23 "$work/lead" "$work/ours" | LC_ALL=C join -v 1 - "$work/untold" >"$work/wanted"
	LC_ALL=C comm -12 "$work/lead" "$work/ours" >"$work/same"
	[ -n "${flag[replace]-}" ] || skip_foreign_tags
	LC_ALL=C join "$work/wanted" "$work/ours" >"$work/moved"
	cut -d ' ' -f 2 "$work/same" | sorted | list_referrers | list_missing | sed 's/^/- /' >>"$work/wanted"
}

# record_import TAG DIGEST: records the digest to which the import has set the tag, and its source
record_import() {
	echo "$package:$1 $2 ${host,,}/$name" >>"$led"
}

# list_records: prints `TAG DIGEST SOURCE` for $package. Older releases recorded no source; this one is assumed.
list_records() {
	awk -v start="$package:" -v from="${host,,}/$name" \
		'index($1, start) == 1 { print substr($1, length(start) + 1), $2, $3 == "" ? from : $3 }' "$led"
}

# record_same_tags: a tag that another source has set to the same image stays with that source, except with --replace
record_same_tags() {
	list_records >"$work/known"
	awk -v start="$package:" -v from="${host,,}/$name" -v replace="${flag[replace]-}" '
		FILENAME == ARGV[1] { if ($3 != from && replace == "") foreign[$1 " " $2]; next }
		!($0 in foreign) { print start $0, from }' "$work/known" "$work/same" >>"$led"
}

# skip_foreign_tags: skips a tag that was imported from another source, or that was pushed here after the import, even
# back to an older image: its digest differs from the recorded one. Without a record, it skips tags whose digest the
# source lacks.
skip_foreign_tags() {
	local tag reason from=${host,,}/$name
	LC_ALL=C join -o 2.1,2.2 "$work/wanted" "$work/ours" >"$work/changed"
	list_records >"$work/known"
	if [ ! -s "$work/known" ]; then
		cut -d ' ' -f 2 "$work/changed" | sorted | list_digests there "$there/$name" >"$work/images"
		awk -v from="$from" 'FILENAME == ARGV[1] { known[$1]; next } $2 in known { print $0, from }' \
			"$work/images" "$work/changed" >"$work/known"
	fi
	awk -v from="$from" 'FILENAME == ARGV[1] { digest[$1] = $2; source[$1] = $3; next }
		digest[$1] != $2 { print $1, "pushed to this registry after the last import"; next }
		source[$1] != from { print $1, "imported from", source[$1] }' "$work/known" "$work/changed" \
		>"$work/foreign"
	while read -r tag reason; do
		record_result left "$package:$tag" "the tag was $reason; use --replace to overwrite it"
	done <"$work/foreign"
	LC_ALL=C join -v 1 "$work/wanted" "$work/foreign" >"$work/rest"
	mv "$work/rest" "$work/wanted"
}

# list_referrers <DIGESTS: prints their signatures and other referrers, if the source has the referrers API
list_referrers() {
	sed "s|^|$there/$name/referrers/|" >"$work/urls"
	rm -rf "$work/attached"
	mkdir "$work/attached"
	while [ -s "$work/urls" ] && [ ! -e "$work/no-referrers" ]; do
		fetch there "$work/attached/" <"$work/urls" >"$work/answers"
		if grep -E '^(000|429|5..)\|' "$work/answers" >"$work/unanswered"; then
			record_result failed "$package" \
				"$host did not list the referrers of $(wc -l <"$work/unanswered") images"
		elif ! grep -qE '^(200|401|403)\|' "$work/answers"; then # access may be denied for one repository only
			: >"$work/no-referrers"
		fi
		sed -nE 's/^200\|(https?:\/\/[^/]*)[^<]*<(\/[^>]*)>; *rel="?next.*/\1\2/p' "$work/answers" >"$work/urls"
	done
	find "$work/attached" -type f -exec jq -r '.manifests[]?.digest' {} + 2>/dev/null |
		grep -xE "$digest_shape" | sorted
}
