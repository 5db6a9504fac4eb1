# shellcheck shell=bash
# `packhouse token`: lists, creates and revokes users' tokens through the REST API.

token_list() {
	local path=admin/tokens
	[ $# -eq 0 ] || path=admin/users/$(url_encode "$1")/authorizations
	api_get_all "$path"
	show_list 'ID USERNAME NOTE SCOPES ENDS-WITH LAST-USED STATE' "[.id, (.user.login // \"${1-}\"), .note,
		(.scopes | join(\",\")), .token_last_eight, (.last_used_at // \"never\"), .state]"
}

# Only the token is on stdout, so that it can go to `docker login --password-stdin`.
token_add() {
	local body days expires=
	if [ -n "${flag[days]-}" ]; then
		days=$(duration_option days days 36500) || exit
		expires=$(date -u -d "$days days" +%Y-%m-%dT%H:%M:%SZ)
	fi
	body=$(json_object "note=${flag[note]-packhouse token add}" "expires_at=$expires")
	body=$(jq -c --arg scopes "${flag[scope]-write:packages}" '. + {scopes: ($scopes | split("\n"))}' <<<"$body")
	api_request POST "admin/users/$(url_encode "$1")/authorizations" "$body"
	[ -n "${flag[json]-}" ] || say "created a token for $1; it is shown only once:"
	show_done "$(jq -r .token <<<"$answer")"
}

token_revoke() {
	api_request DELETE "admin/tokens/$(url_encode "$1")"
	show_done "revoked token $1"
}
