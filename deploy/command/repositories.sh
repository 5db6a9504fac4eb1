# shellcheck shell=bash
# `packhouse repo`: manages the source repositories of organizations. The REST API allows that only to an organization's
# owners, so these commands use `packhouse-metadb sync`.

# read_repositories ORG: sets `answer`
read_repositories() {
	answer=$(metadb sync --export --org="$1") || exit 1
	answer=$(jq -c '.organizations[0].repositories' <<<"$answer")
}

repo_list() {
	read_repositories "$1"
	show_list 'NAME VISIBILITY SOURCE TEAMS USERS' '[.name, .visibility, .source_url,
		([.teams[] | "\(.slug)=\(.permission)"] | join(",")),
		([.collaborators[] | "\(.login)=\(.permission)"] | join(","))]'
}

repo_add() {
	local wanted
	[[ $1 = ?*/?* && $1 != */*/* ]] || usage_error "$1: expected ORG/NAME, such as acme/web"
	wanted=$(json_object "name=${1#*/}" "source_url=${flag[source]-}" "visibility=${flag[visibility]-}" |
		jq -c --arg org "${1%/*}" --arg teams "${flag[team]-}" --arg people "${flag[user]-}" '
			def roles($name): split("\n") | map(split("=") | {($name): .[0], permission: (.[1] // "")});
			. + {teams: ($teams | roles("slug")), collaborators: ($people | roles("login"))} |
			{format: 1, organizations: [{login: $org, repositories: [.]}]}') || exit 1
	if [ -n "${flag[json]-}" ]; then
		metadb sync --file <(echo "$wanted") >/dev/null || exit 1
		read_repositories "${1%/*}"
		jq -c --arg name "${1#*/}" '.[] | select(.name == $name)' <<<"$answer" | printable
	else
		metadb sync --file <(echo "$wanted")
	fi
}
