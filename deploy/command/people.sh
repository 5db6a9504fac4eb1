# shellcheck shell=bash
# Users, organizations and teams.

user_list() {
	ask_all "admin/users${1:+?q=$(escaped "$1")}"
	show_list 'USERNAME NAME EMAIL STATE' '[.login, .name, .email,
		(if .suspended_at then "suspended" elif .site_admin then "site admin" else "" end)]'
}

user_add() {
	ask POST admin/users "$(json_of "login=$1" "email=${flag[email]-}" "name=${flag[name]-}")"
	[ -z "${flag[admin]-}" ] || ask PUT "users/$(escaped "$1")/site_admin"
	user_password "$1"
}

user_password() {
	ask POST "admin/users/$(escaped "$1")/password-setup"
	answer=$(jq -c --arg url "$(public_url)" '. + {setup_url: "\($url)/setup#\(.setup_token)"}' <<<"$answer")
	show_done "Anyone who opens this link can set the password of $1. It works once and expires in three days:

  $(jq -r .setup_url <<<"$answer")"
}

user_logout() {
	ask DELETE "admin/users/$(escaped "$1")/sessions"
	show_done "$1 is signed out everywhere"
}

user_rename() {
	ask PATCH "admin/users/$(escaped "$1")" "$(json_of "login=$2")"
	show_done "renamed $1 to $2"
}

user_suspend() {
	ask PUT "users/$(escaped "$1")/suspended" "$(json_of "reason=${flag[reason]-}")"
	show_done "$1 is suspended"
}

user_resume() {
	ask DELETE "users/$(escaped "$1")/suspended"
	show_done "$1 is no longer suspended"
}

user_promote() {
	ask PUT "users/$(escaped "$1")/site_admin"
	show_done "$1 is a site administrator"
}

user_demote() {
	ask DELETE "users/$(escaped "$1")/site_admin"
	show_done "$1 is no longer a site administrator"
}

user_remove() {
	confirm "The user $1 and all of the user's packages will be permanently deleted."
	ask DELETE "admin/users/$(escaped "$1")"
	show_done "deleted $1"
}

org_list() {
	ask_all organizations
	show_list 'ORGANIZATION NAME' '[.login, .name]'
}

org_add() {
	ask POST admin/organizations "$(json_of "login=$1" "admin=${flag[owner]}")"
	show_done "created the organization $1 with the owner ${flag[owner]}"
}

org_members() {
	ask_all "orgs/$(escaped "$1")/members"
	show_list 'USERNAME NAME ROLE' '[.login, .name, (if .role == "admin" then "owner" else .role end)]'
}

org_join() {
	local role=member now="a member"
	[ -z "${flag[owner]-}" ] || role="admin" now="an owner"
	ask PUT "orgs/$(escaped "$1")/memberships/$(escaped "$2")" "$(json_of "role=$role")"
	show_done "$2 is $now of $1"
}

org_leave() {
	ask DELETE "orgs/$(escaped "$1")/members/$(escaped "$2")"
	show_done "removed $2 from $1"
}

org_remove() {
	confirm "The organization $1 and all of its packages will be permanently deleted."
	ask DELETE "orgs/$(escaped "$1")"
	show_done "deleted $1"
}

# team_path ORG/TEAM: for the API
team_path() {
	[[ $1 = ?*/?* && $1 != */*/* ]] || refuse_words "$1: expected ORG/TEAM, such as acme/core"
	echo "orgs/$(escaped "${1%/*}")/teams/$(escaped "${1#*/}")"
}

team_list() {
	ask_all "orgs/$(escaped "$1")/teams"
	show_list 'TEAM NAME VISIBLE-TO' '[.slug, .name, (if .privacy == "secret" then "team members and owners" else
		"all members" end)]'
}

team_add() {
	local path privacy=closed
	path=$(team_path "$1") || exit
	[ -z "${flag[secret]-}" ] || privacy=secret
	ask POST "${path%/*}" "$(json_of "name=${1#*/}" "privacy=$privacy")"
	show_done "created the team ${1%/*}/$(jq -r .slug <<<"$answer")"
}

team_members() {
	local path
	path=$(team_path "$1") || exit
	ask_all "$path/members"
	show_list 'USERNAME NAME ROLE' '[.login, .name, .role]'
}

team_join() {
	local path role=member
	path=$(team_path "$1") || exit
	[ -z "${flag[maintainer]-}" ] || role=maintainer
	ask PUT "$path/memberships/$(escaped "$2")" "$(json_of "role=$role")"
	show_done "added $2 to the team $1"
}

team_leave() {
	local path
	path=$(team_path "$1") || exit
	ask DELETE "$path/memberships/$(escaped "$2")"
	show_done "removed $2 from the team $1"
}

team_remove() {
	local path
	path=$(team_path "$1") || exit
	confirm "The team $1 will be deleted, and its members will lose the access that it grants."
	ask DELETE "$path"
	show_done "deleted the team $1"
}
