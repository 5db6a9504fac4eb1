# shellcheck shell=bash
# What of a repository is missing here: tags, the manifests that they lead to, the layers of these.
#
# The lists are files in $work, sorted as `join` wants them: `tags` has all tags there, `lead` what each leads to (TAG
# DIGEST), `wanted` those of them that are to be copied. Of each `group` of these, `order` has all missing manifests,
# parts before what needs them, and `blobs` the missing blobs (DIGEST SIZE).

oci=application/vnd.oci.image docker=application/vnd.docker.distribution.manifest
accept="Accept: $oci.index.v1+json, $oci.manifest.v1+json, $docker.list.v2+json, $docker.v2+json"
digest_shape='sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128}'

sorted() {
	LC_ALL=C sort -u "$@"
}

# list_digests SIDE REPOSITORY <REFERENCES: `REFERENCE DIGEST` of those that are there; all answers are in $work/told
list_digests() {
	sed "s|^|$2/manifests/|" | fetch "$1" /dev/null -I -H "$accept" | tee "$work/told" |
		sed -nE "s/^200\|.*\/([^|/]*)\|($digest_shape)\|.*/\1 \2/p" | sorted
}

# list_missing KIND <DIGESTS: those that $package lacks; KIND is manifests or blobs
list_missing() {
	sed "s|^|$here/$package/$1/|" | fetch here /dev/null -I -H "$accept" |
		sed -nE '/^200/!s/^[^|]*\|[^|]*\/([^|]*)\|.*/\1/p' | sorted
}

# list_tags: fails with `refusal`
list_tags() {
	log_in "$there/$name/tags/list"
	list_pages there "$there/$name/tags/list?n=1000" >"$work/list" || return 1
	jq -r '.tags[]?' "$work/list" | grep -xE '[a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}' | sorted >"$work/tags"
}

# list_unclear: tags that seem to lead nowhere, without those that were deleted meanwhile
list_unclear() {
	LC_ALL=C join -v 1 "$work/tags" "$work/lead" >"$work/unclear"
	[ -s "$work/unclear" ] || return 0
	list_tags || [[ $refusal != *'(404)' ]] || : >"$work/tags"
	LC_ALL=C join "$work/unclear" "$work/tags"
}

# list_untold: tags that may be here: this registry did not answer. They stay as they are.
list_untold() {
	local tag
	sed -nE 's/^(000|429|5..)\|[^|]*\/([^|]*)\|.*/\2/p' "$work/told" | sorted >"$work/untold"
	while read -r tag; do
		note failed "$package:$tag" "cannot look up this tag: this registry is not responding"
	done <"$work/untold"
}

# describe_status STATUS: of a refused manifest request
describe_status() {
	local policy="a pull policy (vulnerabilities or signatures) blocks it; turn the policy off for the import"
	if [ "$1" = 412 ]; then echo "412: $policy"; else echo "$1"; fi
}

# compare: finds the tags to copy, and under the name `-` what was attached since to images that are here
compare() {
	local tag status
	list_digests there "$there/$name" <"$work/tags" >"$work/lead"
	sed -E 's/^([^|]*)\|[^|]*\/([^|]*)\|.*/\2 \1/' "$work/told" | sorted >"$work/statuses"
	while read -r tag status; do
		note failed "$package:$tag" "$host returned no digest for this tag ($(describe_status "$status"))"
	done < <(list_unclear | LC_ALL=C join -a 1 - "$work/statuses")
	list_digests here "$here/$package" <"$work/tags" >"$work/ours"
	list_untold
	LC_ALL=C comm -23 "$work/lead" "$work/ours" | LC_ALL=C join -v 1 - "$work/untold" >"$work/wanted"
	LC_ALL=C comm -12 "$work/lead" "$work/ours" >"$work/same"
	[ -n "${flag[replace]-}" ] || leave_newer
	cut -d ' ' -f 2 "$work/same" | sorted | list_attached | list_missing manifests | sed 's/^/- /' >>"$work/wanted"
}

# remember TAG DIGEST: where the import has left it
remember() {
	echo "$package:$1 $2" >>"$led"
}

# leave_newer: a tag stays that was pushed here since: it leads elsewhere than the import has left it, also to an older
# image. Where nobody knows of an import, it leads to an image that is not there.
leave_newer() {
	local tag
	LC_ALL=C join -o 2.1,2.2 "$work/wanted" "$work/ours" >"$work/changed"
	awk -v start="$package:" 'index($1, start) == 1 { print substr($1, length(start) + 1), $2 }' "$led" \
		>"$work/known"
	if [ ! -s "$work/known" ]; then
		cut -d ' ' -f 2 "$work/changed" | sorted | list_digests there "$there/$name" >"$work/images"
		awk 'FILENAME == ARGV[1] { known[$1]; next } $2 in known' "$work/images" "$work/changed" >"$work/known"
	fi
	awk 'FILENAME == ARGV[1] { known[$1] = $2; next } known[$1] != $2 { print $1 }' "$work/known" "$work/changed" \
		>"$work/newer"
	while read -r tag; do
		note left "$package:$tag" "the tag was pushed to this registry after the last import; use --replace" \
			"to overwrite it"
	done <"$work/newer"
	LC_ALL=C join -v 1 "$work/wanted" "$work/newer" >"$work/rest"
	mv "$work/rest" "$work/wanted"
}

# list_attached <DIGESTS: signatures and the like that refer to them, if the registry there tells that
list_attached() {
	sed "s|^|$there/$name/referrers/|" >"$work/urls"
	rm -rf "$work/attached"
	mkdir "$work/attached"
	while [ -s "$work/urls" ] && [ ! -e "$work/no-referrers" ]; do
		fetch there "$work/attached/" <"$work/urls" >"$work/answers"
		if grep -E '^(000|429|5..)\|' "$work/answers" >"$work/unanswered"; then
			note failed "$package" \
				"$host did not list the referrers of $(wc -l <"$work/unanswered") images"
		elif ! grep -qE '^(200|401|403)\|' "$work/answers"; then # one repository may be closed to us
			: >"$work/no-referrers"
		fi
		sed -nE 's/^200\|(https?:\/\/[^/]*)[^<]*<(\/[^>]*)>; *rel="?next.*/\1\2/p' "$work/answers" >"$work/urls"
	done
	find "$work/attached" -type f | list_parts
}

# list_parts <FILES: the manifests that these name
list_parts() {
	xargs -r -d '\n' jq -r '.manifests[]?.digest' 2>/dev/null | grep -xE "$digest_shape" | sorted
}

# files_of <DIGESTS: manifests that could be read
files_of() {
	local digest
	while read -r digest; do
		[ ! -e "$cache/$digest" ] || echo "$cache/$digest"
	done
}

# read_manifests <DIGESTS: into $cache, each once, because registries count it as a pull
read_manifests() {
	local digest status reason file
	rm -rf "$work/new"
	mkdir "$work/new"
	while read -r digest; do
		[ -e "$cache/$digest" ] || echo "$there/$name/manifests/$digest"
	done | fetch there "$work/new/" -H "$accept" | while IFS='|' read -r status digest _ _ reason; do
		digest=${digest##*/}
		file=$work/new/$digest
		if [ "$status" != 200 ]; then
			blame "$digest" "$(describe_status "$status") $reason"
		elif [ "$("${digest%%:*}sum" <"$file")" = "${digest#*:}  -" ]; then
			mv "$file" "$cache/$digest"
		else
			blame "$digest" "the manifest does not match its digest"
		fi
	done
}

# gather: all that the tags of $work/group need and that is not here
gather() {
	: >"$work/found"
	: >"$work/children"
	cut -d ' ' -f 2 "$work/group" | sorted >"$work/level"
	while [ -s "$work/level" ]; do
		read_manifests <"$work/level"
		LC_ALL=C comm -13 <(sorted "$work/found") "$work/level" | list_attached >"$work/attachments"
		files_of <"$work/level" | list_parts | tee -a "$work/children" >"$work/parts"
		cat "$work/level" >>"$work/found"
		sorted "$work/parts" "$work/attachments" | list_missing manifests >"$work/level"
	done
	tac "$work/found" | awk '!seen[$0]++' >"$work/order"
	files_of <"$work/order" | xargs -r -d '\n' jq -r '(.config, .layers[]?) | objects |
		select((.mediaType // "" | test("\\.(foreign|nondistributable)\\.")) and (.urls // []) != [] | not) |
		"\(.digest) \(.size)"' | grep -xE "($digest_shape) [0-9]{1,15}" | sorted -k 1,1 >"$work/parts"
	cut -d ' ' -f 1 "$work/parts" | list_missing blobs | LC_ALL=C join - "$work/parts" >"$work/blobs"
}
