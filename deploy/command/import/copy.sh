# shellcheck shell=bash
# Copies the blobs in $work/blobs, four at a time, and then the manifests in $work/order with their tags.

patient=(--retry 60 --retry-max-time 300) # for this registry, which may enforce a rate limit

# record_failure DIGEST REASON: saves the reason, to report it for the manifests that need this digest
record_failure() {
	echo "$1 could not be copied: $2" >>"$work/faults"
}

# send_upload METHOD URL [OPTION]…: sends a request to this registry, whose Location headers have no host. It prints
# STATUS|LOCATION|RANGE|RETRY-AFTER, and saves the body in $work/DIGEST.said.
send_upload() {
	local url=$2
	[[ $url != /* ]] || url=${here%/v2}$url
	curl -sgX "$1" "${trust[@]}" --connect-timeout 30 --speed-time 600 -H "@$work/here" -H 'Expect:' "${@:3}" \
		-o "$work/$digest.said" -w '%{http_code}|%header{location}|%header{range}|%header{retry-after}' "$url"
}

# download_blob DIGEST OFFSET: streams the blob from the source, and saves the outcome in $work/DIGEST
download_blob() {
	local from=()
	[ "$2" = 0 ] || from=(-C "$2")
	curl -sfgL --connect-timeout 30 --speed-time 120 "${from[@]}" -H "@$work/there" \
		-w '%{stderr}%{http_code}|%header{retry-after}|%{errormsg}' "$there/$name/blobs/$1" 2>"$work/$1"
}

# copy_blob DIGEST SIZE: streams the blob into one upload, which resumes if either side disconnects. A blob that another
# package of the same owner has is mounted instead.
copy_blob() {
	local digest=$1 size=$2 at=0 was tries=0 waits=0 status place next range answer after reason='' pause
	IFS='|' read -r status place _ < <(
		send_upload POST "$here/$package/blobs/uploads/?mount=$digest" "${patient[@]}")
	while [ "$status" = 202 ] && ((at < size && tries < 6)); do
		IFS='|' read -r status next range after < <(download_blob "$digest" "$at" |
			send_upload PATCH "$place" -T - -H 'Content-Type: application/octet-stream')
		if [ "$status" != 202 ]; then # this registry rejected the data, perhaps temporarily
			((waits++ < 60)) && parse_retry_delay "$status" "$after" '' '' || break
			status=202
			pause_for "$pause" here
			continue
		fi
		was=$at place=$next at=${range#0-}
		((at == 0 && size > 1)) || ((at++)) # the range 0-0 also stands for an empty upload
		((at == was)) || tries=0
		((at < size)) || break
		IFS='|' read -r answer after reason <"$work/$digest"
		reason="$answer $reason"
		parse_retry_delay "$answer" "$after" '' '' || pause=$((1 << tries))
		[[ $answer != 4* || $answer = 401 || $answer = 408 || $answer = 429 ]] || break
		((tries++))
		pause_for "$pause"
		[ "$answer" != 401 ] || log_in "$there/$name/blobs/$digest"
	done
	[ "$status" != 202 ] || ((at < size)) ||
		status=$(send_upload PUT "$place&digest=$digest" -H 'Content-Length: 0' "${patient[@]}")
	status=${status%%|*}
	[[ $status = 20[12] ]] || reason="this registry: $(print_registry_error "$work/$digest.said") ($status)"
	rm -f "$work/$digest" "$work/$digest.said"
	[ "$status" = 201 ] || {
		record_failure "$digest" "$reason"
		return 1
	}
}

# print_registry_error FILE: prints the message of an OCI error response
print_registry_error() {
	jq -r '.errors[0] | .message // .code' "$1" 2>/dev/null || echo "no response"
}

copy_blobs() {
	local digest size running=0 count=0 bytes=0 all
	all=$(wc -l <"$work/blobs")
	while read -r digest size; do
		set -m # a separate process group, which end_import kills
		(copy_blob "$digest" "$size" || copy_blob "$digest" "$size") </dev/null 8>&- & # not the lock
		set +m
		((++running < 4)) || wait -n
		bytes=$((bytes + size))
		[ ! -t 2 ] || printf '\r  layer %d of %d, %s ' $((++count)) "$all" "$(format_size "$bytes")" >&2
	done <"$work/blobs"
	wait
	[ ! -t 2 ] || ((count == 0)) || printf '\r\e[K' >&2
}

# put_manifest DIGEST [TAG]…: fails with `refusal`
put_manifest() {
	local digest=$1 type query='' tag status culprit
	shift
	for tag in "$@"; do
		query+="&tag=$tag"
	done
	: >"$work/answer"
	if [ -e "$cache/$digest" ]; then
		type=$(jq -r '.mediaType // if .manifests then "index" else "manifest" end' "$cache/$digest")
		[[ $type = */* ]] || type=$oci.$type.v1+json
		status=$(curl -sg "${patient[@]}" "${trust[@]}" -m 600 -X PUT -H "@$work/here" \
			-H "Content-Type: $type" -H 'Expect:' --data-binary "@$cache/$digest" \
			-o "$work/answer" -w '%{http_code}' \
			"$here/$package/manifests/$digest?${query#&}")
		[ "$status" != 201 ] || return 0
	fi
	culprit=$({
		echo "$digest"
		grep -oE "$digest_shape" "$work/answer"
	} | grep -m 1 -Ff - "$work/faults")
	refusal=${culprit:-$(print_registry_error "$work/answer") ($status)}
	return 1
}

# create_package: pushes the first manifest, and applies the package's settings before it has a tag
create_package() {
	local digest
	while read -r digest; do
		put_manifest "$digest" || continue
		apply_package_settings
		new=
		return
	done <"$work/order"
}

# copy_group: copies the tags in $work/group
copy_group() {
	local digest tag tags
	copy_blobs
	[ -z "$new" ] || create_package
	while read -r digest; do
		mapfile -t tags < <(awk -v digest="$digest" '$2 == digest && $1 != "-" { print $1 }' "$work/group")
		if put_manifest "$digest" "${tags[@]}"; then
			for tag in "${tags[@]}"; do
				record_import "$tag" "$digest"
				record_result copied "$package:$tag"
			done
			continue
		fi
		for tag in "${tags[@]}"; do
			record_result failed "$package:$tag" "$refusal"
		done
		[ ${#tags[@]} -gt 0 ] || grep -qxF "$digest" "$work/children" ||
			record_result failed "$package@$digest" "$refusal"
	done <"$work/order"
}
