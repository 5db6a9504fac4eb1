# shellcheck shell=bash
# `packhouse user`, `org` and `team`: manages users, organizations and teams through the REST API.

user_list() {
	api_get_all "admin/users${1:+?q=$(url_encode "$1")}"
	show_list 'USERNAME NAME EMAIL STATE' '[.login, .name, .email,
		(if .suspended_at then "suspended" elif .site_admin then "site admin" else "" end)]'
}

user_add() {
	api_request POST admin/users "$(json_object "login=$1" "email=${flag[email]-}" "name=${flag[name]-}")"
	[ -z "${flag[admin]-}" ] || api_request PUT "users/$(url_encode "$1")/site_admin"
	user_password "$1"
}

user_password() {
	api_request POST "admin/users/$(url_encode "$1")/password-setup"
	answer=$(jq -c --arg url "$(public_url)" '. + {setup_url: "\($url)/setup#\(.setup_token)"}' <<<"$answer")
	show_done "Anyone who opens this link can set the password of $1. It works once and expires in three days:

  $(jq -r .setup_url <<<"$answer")"
}

user_logout() {
	api_request DELETE "admin/users/$(url_encode "$1")/sessions"
	show_done "$1 is signed out everywhere"
}

user_rename() {
	api_request PATCH "admin/users/$(url_encode "$1")" "$(json_object "login=$2")"
	show_done "renamed $1 to $2"
}

user_suspend() {
	api_request PUT "users/$(url_encode "$1")/suspended" "$(json_object "reason=${flag[reason]-}")"
	show_done "$1 is suspended"
}

user_resume() {
	api_request DELETE "users/$(url_encode "$1")/suspended"
	show_done "$1 is no longer suspended"
}

user_promote() {
	api_request PUT "users/$(url_encode "$1")/site_admin"
	show_done "$1 is a site administrator"
}

user_demote() {
	api_request DELETE "users/$(url_encode "$1")/site_admin"
	show_done "$1 is no longer a site administrator"
}

user_remove() {
	confirm "The user $1 and all of the user's packages will be permanently deleted."
	api_request DELETE "admin/users/$(url_encode "$1")"
	show_done "deleted $1"
}

org_list() {
	api_get_all organizations
	show_list 'ORGANIZATION NAME' '[.login, .name]'
}

org_add() {
	api_request POST admin/organizations "$(json_object "login=$1" "admin=${flag[owner]}")"
	show_done "created the organization $1 with the owner ${flag[owner]}"
}

org_members() {
	api_get_all "orgs/$(url_encode "$1")/members"
	show_list 'USERNAME NAME ROLE' '[.login, .name, (if .role == "admin" then "owner" else .role end)]'
}

org_join() {
	local role=member now="a member"
	[ -z "${flag[owner]-}" ] || role="admin" now="an owner"
	api_request PUT "orgs/$(url_encode "$1")/memberships/$(url_encode "$2")" "$(json_object "role=$role")"
	show_done "$2 is $now of $1"
}

org_leave() {
	api_request DELETE "orgs/$(url_encode "$1")/members/$(url_encode "$2")"
	show_done "removed $2 from $1"
}

org_remove() {
	confirm "The organization $1 and all of its packages will be permanently deleted."
	api_request DELETE "orgs/$(url_encode "$1")"
	show_done "deleted $1"
}

# team_path ORG/TEAM: prints the team's API path
team_path() {
	[[ $1 = ?*/?* && $1 != */*/* ]] || usage_error "$1: expected ORG/TEAM, such as acme/core"
	echo "orgs/$(url_encode "${1%/*}")/teams/$(url_encode "${1#*/}")"
}

team_list() {
	api_get_all "orgs/$(url_encode "$1")/teams"
	show_list 'TEAM NAME VISIBLE-TO' '[.slug, .name, (if .privacy == "secret" then "team members and owners" else
		"all members" end)]'
}

team_add() {
	local path privacy=closed
	path=$(team_path "$1") || exit
	[ -z "${flag[secret]-}" ] || privacy=secret
	api_request POST "${path%/*}" "$(json_object "name=${1#*/}" "privacy=$privacy")"
	show_done "created the team ${1%/*}/$(jq -r .slug <<<"$answer")"
}

team_members() {
	local path
	path=$(team_path "$1") || exit
	api_get_all "$path/members"
	show_list 'USERNAME NAME ROLE' '[.login, .name, .role]'
}

team_join() {
	local path role=member
	path=$(team_path "$1") || exit
	[ -z "${flag[maintainer]-}" ] || role=maintainer
	api_request PUT "$path/memberships/$(url_encode "$2")" "$(json_object "role=$role")"
	show_done "added $2 to the team $1"
}

team_leave() {
	local path
	path=$(team_path "$1") || exit
	api_request DELETE "$path/memberships/$(url_encode "$2")"
	show_done "removed $2 from the team $1"
}

team_remove() {
	local path
	path=$(team_path "$1") || exit
	confirm "The team $1 will be deleted, and its members will lose the access that it grants."
	api_request DELETE "$path"
	show_done "deleted the team $1"
}
