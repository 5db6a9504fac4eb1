# shellcheck shell=bash
# `packhouse scanner database`, and the checks of scanners in `packhouse status`.

import_scanner_database() {
	cd "$dir" && exec "${as_owner[@]}" env -i "${clean_environment[@]}" \
		"${dir%/*}/bin/packhouse-scanner" database - "--config=$dir/packhouse.conf"
}

# scanner_database FILE: the scanner's account may be unable to open the file, so it gets it as standard input
scanner_database() {
	local message
	[ -e "$dir/scanner/packhouse.conf" ] ||
		die "this host runs no scanner: start one with \`packhouse up --scanner\`, or see \"Closed networks\"" \
			"in the manual (scanner.md)"
	[ "$1" = - ] || { [ -f "$1" ] && exec <"$1"; } || die "cannot read the file $1"
	message=$(as_scanner import_scanner_database) || exit 1
	show_done "$message"
}

# inspect_scanners: includes the scanners of other hosts. A new scanner gets an hour to download its database.
inspect_scanners() {
	local kind what help
	while IFS=$'\t' read -r kind what help; do
		"report_$kind" "$what" "$help"
	done < <(api_seconds=5 && api_request GET admin/scanners 2>/dev/null && jq -r '
		(select(.scanners == [] and .required_by[0]) | ["problem",
			"no scanner is registered, but these pull policies need one: \(.required_by | join(", "))",
			"run `packhouse up --scanner`, or remove their rules `signers` and `vulnerabilities`"]),
		(.scanners[] |
		(if (.created_at | fromdate) > now - 3600 then "hint" else "problem" end) as $unless_new |
		if .silent then
			[if .seen_at then "problem" else $unless_new end, "the scanner \(.name) has " +
				if .seen_at then "been silent since \(.seen_at)" else "not connected yet" end,
			"check its log; if it no longer exists, run `packhouse scanner remove \(.name)`"]
		elif .stale then
			[if .database_built_at then "problem" else $unless_new end, "the scanner \(.name) has " +
				if .database_built_at
				then "a stale vulnerability database, built at \(.database_built_at)"
				else "no vulnerability database yet, so it scans no images" end,
			"its log shows failed downloads; in a closed network, run `packhouse scanner database FILE`"]
		else empty end) | @tsv' <<<"$answer")
}
