# shellcheck shell=bash
# The table of `packhouse` subcommands, from which the help, man page, shell completion and argument parsing are all
# generated. Each entry is a synopsis, followed by a tab-indented description. [ ] marks what is optional and … what may
# be repeated.

# list_commands: prints SYNOPSIS|DESCRIPTION, one command per line
list_commands() {
	paste -d '|' - - <<'TABLE' | sed 's/|\t/|/'
up [OPTION]…
	starts the registry, or applies new options to a running one; `packhouse up --help` lists the options
up --from DIR
	switches a registry that deploy/up created in DIR to the installed package, without moving its data
down [--purge]
	stops the registry until the next `packhouse up`; --purge also deletes all of its data
status
	shows processes, disks and problems, with a remedy for each problem; exits with 1 if there is a problem
logs [PROCESS]… [--follow] [--problems] [--lines N]
	prints the latest log lines of the Packhouse processes, or of the named processes, in time order
user list [TEXT]
	lists all users, or those whose username or name contains TEXT
user add USERNAME [--email ADDRESS] [--name NAME] [--admin]
	creates a user, and prints a one-time link for setting the password
user password USERNAME
	prints a new one-time link for setting a user's password
user logout USERNAME
	ends all browser sessions of a user; tokens stay valid
user rename USERNAME NEW
	changes a username; the old name redirects to the new one
user suspend USERNAME [--reason TEXT]
	suspends a user, so that the registry rejects all of the user's requests
user resume USERNAME
	lifts a user's suspension
user promote USERNAME
	grants a user the site administrator role
user demote USERNAME
	removes the site administrator role from a user
user remove USERNAME
	permanently deletes a user and the user's packages
org list
	lists all organizations
org add ORG --owner USERNAME
	creates an organization with the given user as its owner
org members ORG
	lists the members of an organization and their roles
org join ORG USERNAME [--owner]
	adds a user to an organization as a member, or as an owner with --owner
org leave ORG USERNAME
	removes a user from an organization, with all access that the membership granted
org remove ORG
	permanently deletes an organization and its packages
team list ORG
	lists the teams of an organization
team add ORG/TEAM [--secret]
	creates a team; a secret team is visible only to its members and the organization's owners
team members ORG/TEAM
	lists the members of a team and their roles
team join ORG/TEAM USERNAME [--maintainer]
	adds a user to a team, and to the team's organization if necessary
team leave ORG/TEAM USERNAME
	removes a user from a team
team remove ORG/TEAM
	deletes a team
token list [USERNAME]
	lists the tokens of all users or of one user, without their secret values
token add USERNAME [--scope SCOPE]… [--note TEXT] [--days N]
	creates and prints a token, which is the password for `docker login`; the default scope is write:packages
token revoke ID
	revokes a token; `packhouse token list` shows the IDs
delegation list [--org ORG] [--user USERNAME] [--creator USERNAME] [--state STATE] [--kind KIND]
	lists the tokens, webhooks, aliases, holds and password links that act on behalf of their creators
delegation takeover ID… [--org ORG] [--user USERNAME]
	transfers delegations to the site administrator, which re-enables those that are disabled
delegation revoke ID… [--org ORG] [--user USERNAME]
	permanently revokes delegations
repo list ORG
	lists an organization's source repositories, to which packages can be linked
repo add ORG/NAME [--source URL] [--visibility WORD] [--team TEAM=ROLE]… [--user USERNAME=ROLE]…
	creates or updates a source repository; pushing an image whose source label is URL links its package
api PATH [--method METHOD] [--data JSON] [--input FILE] [--paginate]
	sends a REST API request as the site administrator, or with PACKHOUSE_TOKEN if set, and prints the response
import SOURCE… [--to OWNER] [--login FILE] [--kind WORD] [--api URL] [--create-users] [--replace] [--dry-run]
	copies images and settings from ghcr.io, Docker Hub, Harbor or another registry; reruns copy only what is new
backup verify FROM [--no-build] [--no-install] [--build-dir DIR]
	verifies a backup and counts its complete images; exits with 1 if damaged or incomplete, 2 if it has no layers
backup DIR [--disks] [--keep DAYS]
	backs up the database, configuration and keys, and with --disks the layers; DIR `-` is standard output
restore FROM [--port N] [--no-build] [--no-install] [--build-dir DIR]
	restores the database from a backup, along with any missing configuration and layers; `-` reads standard input
invite [--keeper] [--again] [--hours N] [--out FILE]
	prints an invitation for `packhouse join`; --keeper: the host will run a keeper; --again: it has already joined
join INVITATION [--disk DIR]… [--gateways N] [--name NAME] [--address ADDRESS] [OPTION]…
	adds this host to the registry that issued the invitation; also accepts the options of `packhouse up`
leave [HOST]
	drains this host's disks and removes it from the registry; with HOST, removes another host that is lost
nodes [WORD]…
	lists, admits, drains and removes storage daemons; `packhouse nodes --help` lists the subcommands
check [--sample N]
	checks the consistency of the database, and compares it with the replicas on the storage daemons
sync [OPTION]…
	synchronizes the members, teams and repositories of organizations from a file, GitHub, GitLab or Gitea
adopt
	confirms a restored or failed-over database and re-enables writes
key [WORD]…
	lists, adds, rotates and revokes the cluster keys with which processes authenticate each other
secrets [WORD]
	shows whether stored secrets are encrypted; rotate adds a key; decrypt prepares a downgrade, encrypt undoes it
TABLE
}

print_usage() {
	local commands
	if [ $# -gt 0 ]; then
		commands=$(list_commands | grep -E "^$1( |\|)") ||
			die "there is no command $1 (\`packhouse help\` lists the commands)"
	else
		commands=$(list_commands)
		printf '%s\n\n' 'usage: packhouse [--dir DIR] COMMAND'
	fi
	awk -F '|' '{ printf "  %s\n        %s\n", $1, $2 }' <<<"$commands"
	cat <<-'TEXT'

		Global options:
		  --dir DIR  registry directory (default: $PACKHOUSE_DIR, else var in a clone, else /var/lib/packhouse)
		  --json     print the result as JSON
		  --yes      delete or restore without asking for confirmation
	TEXT
}

# complete_words WORD…: prints the candidates for the last word, for shell completion
complete_words() {
	local typed=${*:1:$#-1} line name
	while IFS='|' read -r line _; do
		name="${line%% [^a-z]*} "
		if [ -z "$typed" ]; then
			echo "${name%% *}"
		elif [[ $name = "$typed "?* ]]; then
			name=${name#"$typed "}
			echo "${name%% *}"
		elif [[ "$typed " = "$name"* ]]; then
			grep -oE -- '--[a-z-]+' <<<"$line"
		fi
	done < <(list_commands) | sort -u
	case $typed in
	logs*) list_logs | sed 's/^metadb$/&\nkeeper/' ;;
	nodes) printf '%s\n' admit drain keep out remove set replicas pause resume ;;
	key) printf '%s\n' list rotate add revoke ;;
	secrets) printf '%s\n' status rotate decrypt encrypt ;;
	esac
}

# print_man: the man page, packhouse(1)
print_man() {
	cat <<-'TEXT'
		.TH PACKHOUSE 1
		.SH NAME
		packhouse \- run a container registry on this machine
		.SH SYNOPSIS
		.B packhouse
		[\-\-dir DIR] COMMAND
		.SH DESCRIPTION
		Starts, stops, checks and backs up a Packhouse registry, and manages its users, tokens and disks.
		Run it as root, or as the user who started the registry.
		.SH COMMANDS
	TEXT
	# shellcheck disable=SC2016 # the quotes are those of the table
	list_commands | sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e 's/`\([^`]*\)`/\\fB\1\\fR/g' |
		awk -F '|' '{ printf ".TP\n.B %s\n%s.\n", $1, $2 }'
	cat <<-'TEXT'
		.SH OPTIONS
		.TP
		.B \-\-dir DIR
		The registry directory. The default is PACKHOUSE_DIR if that is set, var in a clone, and
		/var/lib/packhouse otherwise.
		.TP
		.B \-\-json
		Print the result as JSON.
		.TP
		.B \-\-yes
		Delete or restore without asking for confirmation.
		.SH EXIT STATUS
		0 on success and 1 on failure. \fBbackup\fR exits with 2 if it saved everything except the layers, and
		\fBbackup verify\fR exits with 2 for an intact backup without layers.
		.SH FILES
		.TP
		.I /var/lib/packhouse
		Data, settings and logs. \fIpackhouse.env\fR contains the URL and the site administrator's token.
		.SH SEE ALSO
		The manual in /usr/share/doc/packhouse/manual/README.md.
	TEXT
}
