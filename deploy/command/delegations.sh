# shellcheck shell=bash disable=SC2154 # flag and answer belong to args.sh and rest_client.sh
# Delegations: tokens, webhooks, aliases, holds and password links that act on behalf of their creators.

# delegation_path: sets `path` for --org, for --user, or for the registry
delegation_path() {
	[ -z "${flag[org]-}" ] || [ -z "${flag[user]-}" ] || usage_error "--org and --user cannot be combined"
	path="admin/delegations"
	[ -z "${flag[org]-}" ] || path=orgs/$(url_encode "${flag[org]}")/delegations
	[ -z "${flag[user]-}" ] || path=users/$(url_encode "${flag[user]}")/delegations
}

delegation_list() {
	local path filter query=
	delegation_path
	for filter in creator state kind; do
		[ -z "${flag[$filter]-}" ] || query+="&$filter=$(url_encode "${flag[$filter]}")"
	done
	api_get_all "$path${query/&/?}"
	show_list 'ID KIND STATE CREATOR SUBJECT DETAIL EXPIRES' \
		'[.id, .kind, .state, .creator.login, .subject, .detail, .expires_at]'
}

# delegation_change ACTION RESULT ID…
delegation_change() {
	local path
	delegation_path
	api_request POST "$path/$1" "$(printf '%s\n' "${@:3}" | jq -Rnc '{ids: [inputs]}')"
	show_done "$2: ${*:3}"
}

delegation_revoke() {
	delegation_change revoke revoked "$@"
}

delegation_takeover() {
	delegation_change take-over "taken over" "$@"
}
