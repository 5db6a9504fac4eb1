# shellcheck shell=bash
# What a new package is given besides its images: visibility, readme, repository, and who has access. A package that is
# here already keeps what it has.

# change METHOD PATH [BODY]: a refusal is told in the report
change() {
	local said tries=60
	until said=$(ask "$@" 2>&1 >/dev/null); do
		if [[ $said != *'(429)' ]] || ((tries-- == 0)); then
			note left "$package" "${said#"$program: "}"
			return
		fi
		sleep 1
	done
}

# settle_package: where nothing is told, the rules of the organization decide
settle_package() {
	local readme
	[ -z "$visibility" ] || change PUT "$place/visibility" "$(json_of "visibility=$visibility")"
	[ "$kind" != hub ] || read_hub_page
	readme=$(jq -c '.readme | strings | select(. != "") | {content: @base64}' <<<"$about")
	[ -z "$readme" ] || change PUT "$place/readme" "$readme"
	[ -z "$source" ] || link_package
	[ -z "$project" ] || give_teams
}

# link_package: to the source repository that it belongs to there; makes that, if there is none of this name
link_package() {
	(ask GET "repos/$owner/$source") >/dev/null 2>&1 ||
		change POST "${homes[$owner]/#users\/*/user}/repos" "$(jq -c .repository <<<"$about")"
	change PUT "$place/repository" "$(json_of "repository=$owner/$source")"
	[ "${inherits[$owner]}" != true ] || change PUT "$place/access/inherit" '{"inherit": true}'
}

# The members of a Harbor project have a role on all its repositories: here they are in three teams that have it.
project_teams='[["admins", "admin", [1, 4]], ["developers", "write", [2]], ["guests", "read", [3, 5]]]'

# make_teams: once, of the members in $work/members.PROJECT
make_teams() {
	local options=() group members=$work/members.$project
	[ -e "$members" ] || return 0
	if [[ ${homes[$owner]-} != orgs/* ]]; then
		note left "$project" "project members were not imported: only organizations have teams"
		rm "$members"
		return
	fi
	[ -z "${flag[dry-run]-}" ] || options+=(--dry-run)
	[ -z "${flag[create-users]-}" ] || options+=(--create-users)
	jq -c --arg org "$owner" --arg project "${project//[._]/-}" --argjson teams "$project_teams" '. as $members |
		{format: 1, organizations: [{login: $org, teams: [$teams[] | . as [$name, $role, $ids] | {
			slug: "\($project)-\($name)", name: "\($project)-\($name)", privacy: "closed",
			members: [$members[] | select(.entity_type == "u" and (.role_id | IN($ids[]))) |
				{login: .entity_name}]}]}]}' \
		"$members" >"$work/teams.json"
	metadb sync --file "$work/teams.json" "${options[@]}" >&2 ||
		note left "$project" "project members could not be imported"
	while read -r group; do
		note left "$project" "the group $group has access in Harbor: add its members to a team"
	done < <(jq -r '.[] | select(.entity_type == "g") | .entity_name' "$members")
	rm "$members"
}

give_teams() {
	local team role
	[[ $place = orgs/* ]] || return 0
	while read -r team role; do
		change PUT "$place/access/teams/${project//[._]/-}-$team" "$(json_of "role=$role")"
	done < <(jq -r '.[] | "\(.[0]) \(.[1])"' <<<"$project_teams")
}
