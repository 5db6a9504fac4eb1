# shellcheck shell=bash
# What `packhouse` can. Its help, its man page, the completion of shells and the reading of its arguments are all made
# from this table: the words of a command with its arguments, and in the next line what it does. [ ] may be left out, …
# may be repeated.

# list_commands: COMMAND|WHAT-IT-DOES, one a line
list_commands() {
	paste -d '|' - - <<'TABLE' | sed 's/|\t/|/'
up [OPTION]…
	starts the registry, or brings it to these options; `packhouse up --help` lists them
up --from DIR
	takes over a registry that deploy/up has made in DIR, where it is; for an installed Packhouse
down
	stops it, until the next `packhouse up`
status
	every process, disk and copy; what is wrong, and what to do. Exit status 1: something is wrong
logs [PROCESS]… [--follow] [--problems] [--lines N]
	the newest lines of all processes or of these, in the order of time
user list [TEXT]
	everybody who has an account, or whose login or name has this text
user add LOGIN [--email ADDRESS] [--name NAME] [--admin]
	makes an account, and prints a link with which its owner chooses a password
user password LOGIN
	prints a new link of that kind
user logout LOGIN
	ends all browser sessions of the user; tokens stay valid
user rename LOGIN NEW
	the former login leads to the new one
user suspend LOGIN [--reason TEXT]
	refuses all that this account asks for
user resume LOGIN
	ends that
user promote LOGIN
	makes a site administrator
user demote LOGIN
	takes that back
user remove LOGIN
	deletes the account with its packages, for good
org list
	all organizations
org add ORG --owner LOGIN
	makes an organization
org members ORG
	who belongs to it
org join ORG LOGIN [--owner]
	makes somebody a member, or an owner
org leave ORG LOGIN
	ends the membership, and all access that came with it
org remove ORG
	deletes the organization with its packages, for good
team list ORG
	the teams of an organization
team add ORG/TEAM [--secret]
	makes a team
team members ORG/TEAM
	who is in it
team join ORG/TEAM LOGIN [--maintainer]
	adds somebody, who becomes a member of the organization by that
team leave ORG/TEAM LOGIN
	takes somebody out
team remove ORG/TEAM
	deletes a team
token list [LOGIN]
	tokens of everybody or of one account, without their texts
token add LOGIN [--scope SCOPE]… [--note TEXT] [--days N]
	prints a new token: the password for `docker login`
token revoke ID
	ends a token
delegation list [--org ORG] [--user LOGIN] [--creator LOGIN] [--state STATE] [--kind KIND]
	lists the tokens, webhooks, aliases, holds and password links that act on behalf of their creators
delegation takeover ID… [--org ORG] [--user LOGIN]
	makes the site administrator their creator, which enables those that are disabled
delegation revoke ID… [--org ORG] [--user LOGIN]
	revokes them permanently
repo list ORG
	source repositories to which packages can be linked
repo add ORG/NAME [--source URL] [--visibility WORD] [--team TEAM=ROLE]… [--user LOGIN=ROLE]…
	makes a repository, or changes it; images whose label names the URL are linked to it by their push
api PATH [--method METHOD] [--data JSON] [--input FILE] [--paginate]
	sends a REST API request with the token in PACKHOUSE_TOKEN, or as the site administrator
import SOURCE… [--to OWNER] [--login FILE] [--kind WORD] [--api URL] [--create-users] [--replace] [--dry-run]
	copies images from ghcr.io, Docker Hub, Harbor or another registry, with their settings; again: what is new
backup verify FROM [--no-build] [--no-install] [--build-dir DIR]
	verifies a backup and counts its complete images. Exit status 1: damaged or incomplete; 2: made without layers
backup DIR [--disks] [--keep DAYS]
	saves the database in a folder of its own, with --disks the layers, too; `-` instead of DIR: to a pipe
restore FROM [--port N] [--no-build] [--no-install] [--build-dir DIR]
	brings the database back, beside the disks that are there, or makes the registry anew; `-`: from a pipe
invite [--keeper] [--again] [--hours N] [--out FILE]
	lets another host join, by a line for `packhouse join`; --keeper: it runs one, too; --again: it has joined
join INVITATION [--disk DIR]… [--gateways N] [--name NAME] [--address ADDRESS] [OPTION]…
	this host helps a registry that runs elsewhere; with disks, gateways and other options of `packhouse up`
leave [HOST]
	this host does so no longer: its disks are emptied first; HOST: another one that is lost
nodes [WORD]…
	storage daemons: lists them, lets them join and leave
check [--sample N]
	compares the database with itself and with all copies
sync [OPTION]…
	gives organizations the members, teams and repositories of a file or of GitHub
adopt
	confirms a database that was restored, or took over
key [WORD]…
	keys by which the processes know each other
secrets [WORD]
	shows whether stored secrets are encrypted; rotate adds a key; decrypt prepares a downgrade, encrypt undoes it
TABLE
}

say_usage() {
	local commands
	if [ $# -gt 0 ]; then
		commands=$(list_commands | grep -E "^$1( |\|)") ||
			die "there is no command $1 (packhouse help lists all)"
	else
		commands=$(list_commands)
		printf '%s\n\n' 'usage: packhouse [--dir DIR] COMMAND'
	fi
	awk -F '|' '{ printf "  %s\n        %s\n", $1, $2 }' <<<"$commands"
	cat <<-'TEXT'

		--json after the command: the answer for programs; --yes: deletes or restores without asking.
		--dir DIR, or PACKHOUSE_DIR: the registry's folder (of a clone: var; installed: /var/lib/packhouse).
	TEXT
}

# complete_words WORD…: what may stand at the place of the last one, for the shells' completion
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
	logs*) list_logs ;;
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
		Starts and stops the registry, says what is wrong with it, and looks after its people, tokens and disks.
		.SH COMMANDS
	TEXT
	# shellcheck disable=SC2016 # the quotes are those of the table
	list_commands | sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e 's/`\([^`]*\)`/\\fB\1\\fR/g' |
		awk -F '|' '{ printf ".TP\n.B %s\n%s.\n", $1, $2 }'
	cat <<-'TEXT'
		.SH OPTIONS
		.TP
		.B \-\-dir DIR
		The registry's folder. Without it: PACKHOUSE_DIR, the folder var of a clone, or /var/lib/packhouse.
		.TP
		.B \-\-json
		After the command: the answer for programs.
		.TP
		.B \-\-yes
		After the command: deletes or restores without asking.
		.SH EXIT STATUS
		0 when it was done, otherwise 1.
		.SH FILES
		.TP
		.I /var/lib/packhouse
		Data, settings and logs. \fIpackhouse.env\fR has the address and the site administrator's token.
		.SH SEE ALSO
		The manual in /usr/share/doc/packhouse/manual/README.md.
	TEXT
}
