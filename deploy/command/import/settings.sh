# shellcheck shell=bash
# Applies the settings of a newly imported package: visibility, readme, source repository and team access. An existing
# package keeps its settings.

# apply_change METHOD PATH [BODY]: retries at a rate limit, and adds any other error to the report
apply_change() {
	local said tries=60
	until said=$(api_request "$@" 2>&1 >/dev/null); do
		if [[ $said != *'(429)' ]] || ((tries-- == 0)); then
			record_result left "$package" "${said#"$program: "}"
			return
		fi
		sleep 1
	done
}

# apply_package_settings: the organization's defaults apply to settings that the source does not expose
apply_package_settings() {
	local readme
	[ -z "$visibility" ] || apply_change PUT "$place/visibility" "$(json_object "visibility=$visibility")"
	[ "$kind" != hub ] || read_hub_page
	readme=$(jq -c '.readme | strings | select(. != "") | {content: @base64}' <<<"$about")
	[ -z "$readme" ] || apply_change PUT "$place/readme" "$readme"
	[ -z "$source" ] || link_package
	[ -z "$project" ] || grant_team_access
}

# link_package: links the package to its source repository, which is created if necessary
link_package() {
	(api_request GET "repos/$owner/$source") >/dev/null 2>&1 ||
		apply_change POST "${homes[$owner]/#users\/*/user}/repos" "$(jq -c .repository <<<"$about")"
	apply_change PUT "$place/repository" "$(json_object "repository=$owner/$source")"
	[ "${inherits[$owner]}" != true ] || apply_change PUT "$place/access/inherit" '{"inherit": true}'
}

# A Harbor project's members have a role on all its repositories. The import maps these roles to three teams.
project_teams='[["admins", "admin", [1, 4]], ["developers", "write", [2]], ["guests", "read", [3, 5]]]'

# create_teams: creates the teams from $work/members.PROJECT, once per project
create_teams() {
	local options=() group members=$work/members.$project
	[ -e "$members" ] || return 0
	if [[ ${homes[$owner]-} != orgs/* ]]; then
		record_result left "$project" "project members were not imported: only organizations have teams"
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
		record_result left "$project" "project members could not be imported"
	while read -r group; do
		record_result left "$project" "the group $group has access in Harbor: add its members to a team"
	done < <(jq -r '.[] | select(.entity_type == "g") | .entity_name' "$members")
	rm "$members"
}

grant_team_access() {
	local team role
	[[ $place = orgs/* ]] || return 0
	while read -r team role; do
		apply_change PUT "$place/access/teams/${project//[._]/-}-$team" "$(json_object "role=$role")"
	done < <(jq -r '.[] | "\(.[0]) \(.[1])"' <<<"$project_teams")
}
