# shellcheck shell=bash
# Provides the import's credentials for this registry. Each package is created by an owner of its namespace: the user,
# or an owner of the organization. The import creates a token for that user and revokes it on exit.

declare -A tokens=() logins=() publishers=() homes=() # by namespace; homes: its path in the API
declare -A first_visibility=() inherits=() # each namespace's defaults for new packages
token_ids=()

# find_login: sets `login` to the user who creates the packages of $owner, and notes that user's ID in `publishers`.
# On failure, it sets `refusal`.
find_login() {
	local type id
	login=$owner
	if ! answer=$(api_request GET "users/$owner" 2>/dev/null && echo "$answer"); then
		refusal="there is no user or organization $owner: run \`packhouse org add $owner --owner USERNAME\`,"
		refusal+=" or use --to"
		return 1
	fi
	homes[$owner]=users/$owner
	read -r type id < <(jq -r '"\(.type) \(.id)"' <<<"$answer")
	if [ "$type" != Organization ]; then
		publishers[$owner]=$id
		return 0
	fi
	homes[$owner]=orgs/$owner
	api_get_all "orgs/$owner/members?role=admin"
	for login in $(jq -r '.[].login' <<<"$answer"); do
		api_request GET "users/$login"
		publishers[$owner]=$(jq 'select(.suspended_at | not).id' <<<"$answer")
		[ -z "${publishers[$owner]}" ] || return 0
	done
	refusal="$owner has no active owner: add one with \`packhouse org join $owner USERNAME --owner\`"
	return 1
}

# act_as_owner: authenticates the following requests as an owner of $owner. On failure, it sets `refusal`.
act_as_owner() {
	local login token id visibility inherited expires as_token=
	if [ -z "${tokens[$owner]-}" ]; then
		find_login || return 1
		expires=$(date -u -d '30 days' +%FT%TZ)
		api_request POST "admin/users/$login/authorizations" '{"note": "packhouse import",
			"expires_at": "'"$expires"'", "scopes": ["write:packages", "repo", "read:org"]}'
		read -r token id < <(jq -r '"\(.token) \(.id)"' <<<"$answer")
		tokens[$owner]=$token logins[$owner]=$login token_ids+=("$id")
		as_token=$token api_request GET "${homes[$owner]}"
		read -r visibility inherited < <(jq -r '[.default_package_visibility // "private",
			.packages_inherit_access_default] | "\(.[0]) \(.[1])"' <<<"$answer")
		first_visibility[$owner]=$visibility inherits[$owner]=$inherited
	fi
	login=${logins[$owner]}:${tokens[$owner]}
	printf 'Authorization: Basic %s\n' "$(printf '%s' "$login" | base64 -w 0)" >"$work/here"
}

revoke_import_tokens() {
	local id
	for id in "${token_ids[@]}"; do
		(as_token='' api_request DELETE "admin/tokens/$id") >/dev/null
	done
	token_ids=()
}
