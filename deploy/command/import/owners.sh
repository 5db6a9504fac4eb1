# shellcheck shell=bash
# Packages are made by an owner of their namespace: the user, or somebody who owns the organization. The import uses
# tokens of these people, which end with it.

declare -A tokens=() logins=() homes=() # by namespace; homes: its path in the API
declare -A first_visibility=() inherits=() # rules for new packages
token_ids=()

# find_login: who makes packages of $owner; fails with `refusal`
find_login() {
	login=$owner
	if ! (ask GET "users/$owner") >/dev/null 2>&1; then
		refusal="there is no user or organization $owner: run \`packhouse org add $owner --owner USERNAME\`,"
		refusal+=" or use --to"
		return 1
	fi
	homes[$owner]=users/$owner
	ask GET "users/$owner"
	[ "$(jq -r .type <<<"$answer")" = Organization ] || return 0
	homes[$owner]=orgs/$owner
	ask_all "orgs/$owner/members?role=admin"
	for login in $(jq -r '.[].login' <<<"$answer"); do
		ask GET "users/$login"
		[ "$(jq -r '.suspended_at // empty' <<<"$answer")" ] || return 0
	done
	refusal="$owner has no active owner: add one with \`packhouse org join $owner USERNAME --owner\`"
	return 1
}

# enter: from now on requests are those of an owner of $owner; fails with `refusal`
enter() {
	local login as_token=
	if [ -z "${tokens[$owner]-}" ]; then
		find_login || return 1
		ask POST "admin/users/$login/authorizations" "$(
			json_of "note=packhouse import" "expires_at=$(date -u -d '30 days' +%FT%TZ)" |
				jq -c '.scopes = ["write:packages", "repo", "read:org"]'
		)"
		tokens[$owner]=$(jq -r .token <<<"$answer")
		token_ids+=("$(jq -r .id <<<"$answer")")
		logins[$owner]=$login
		as_token=${tokens[$owner]} ask GET "${homes[$owner]}"
		first_visibility[$owner]=$(jq -r '.default_package_visibility // "private"' <<<"$answer")
		inherits[$owner]=$(jq -r .packages_inherit_access_default <<<"$answer")
	fi
	login=${logins[$owner]}:${tokens[$owner]}
	printf 'Authorization: Basic %s\n' "$(printf '%s' "$login" | base64 -w 0)" >"$work/here"
}

leave_owners() {
	local id
	for id in "${token_ids[@]}"; do
		(as_token='' ask DELETE "admin/tokens/$id") >/dev/null
	done
	token_ids=()
}
