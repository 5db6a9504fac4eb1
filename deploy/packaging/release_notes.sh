# shellcheck shell=bash
# Generates the release notes: upgrade steps, and the changes since the previous release, from the commit subjects.
#
# Reads: root, version, since (the commit of the previous release; empty for the first one), since_name.

notes_git=(git -C "$root" -c diff.renames=false -c core.quotePath=true)

# find_previous_release: prints its tag
find_previous_release() {
	"${notes_git[@]}" describe --tags --abbrev=0 --match 'v[0-9]*' --exclude "v$version" HEAD 2>/dev/null
}

# list_changes: prints "new|other SUBJECT" for each commit that changes programs or scripts. A commit counts as new if
# it also changes the manual, as CONTRIBUTING.md requires for user-visible changes.
list_changes() {
	"${notes_git[@]}" log --no-merges --no-show-signature --format=$'\x01%s' --name-only \
		"${since:+$since..}HEAD" -- |
		awk '
		function print_change() {
			if (subject ~ /: wrap [^,]*(lines|strings|messages)[^,]*$/) return
			if (programs &&
				subject !~ /^(tests?|docs?|readme|README|style|lint|bench|manual|release)[\/,: ]/)
				print (manual ? "new" : "other"), subject
		}
		/^\001/ { print_change(); subject = substr($0, 2); programs = manual = 0; next }
		/^deploy\/docs\// { manual = 1; next }
		/^(gateway|metadb|storage|proto|deploy)\// && !/README/ { programs = 1 }
		END { print_change() }'
}

# group_changes KIND: formats the output of list_changes as Markdown lists, grouped by area
group_changes() {
	awk -v kind="$1" '
	function section(heading, areas,    names, i) {
		title[++count] = heading
		for (i = split(areas, names, " "); i > 0; i--) section_of[names[i]] = count
	}
	BEGIN {
		section("Pulling, pushing and the REST API",
			"gateway registry manifests REST api lists packages versions copy files search downloads")
		section("Web UI", "web dashboard")
		section("Command-line client", "client login apply import export")
		section("Accounts and access", "accounts auth sign-in ldap groups teams tokens sync")
		section("Scanning and pull policies", "scanner security policies trust")
		section("Webhooks, quotas and rules", "hooks webhooks quotas retention usage remotes")
		section("Storage and the keeper",
			"storage keeper nodes bucket cache wire proto base async network model")
		section("Database", "metadb database schema")
		section("Installation", "deploy up packhouse chart compose image deb programs ci")
		section("Operation and monitoring",
			"backup restore join leave keys settings status problems monitoring metrics probe")
		section("Miscellaneous", "")
	}
	$1 == kind {
		area = text = substr($0, length(kind) + 2)
		sub(/[\/:, ].*/, "", area)
		if (text !~ /`/) gsub(/[<>*\[\]]/, "\\\\&", text)
		number = area in section_of ? section_of[area] : count
		lines[number] = lines[number] "- " text "\n"
	}
	END { for (i = 1; i <= count; i++) if (lines[i] != "") printf "\n### %s\n\n%s", title[i], lines[i] }'
}

# list_settings COMMIT
list_settings() {
	"${notes_git[@]}" grep -h '^SETTING_' "$1" -- '*/settings_table.h' |
		sed -nE 's/^SETTING_[A-Z]+\([a-z0-9_]+, "([a-z0-9_.]+)".*/\1/p' | LC_ALL=C sort
}

# quote_names <NAMES: formats them as a list of Markdown code spans
quote_names() {
	# shellcheck disable=SC2016 # these are Markdown's
	paste -sd , | sed -E 's/[^,]+/`&`/g; s/,/, /g'
}

has_changed() {
	! "${notes_git[@]}" diff --quiet "$since" HEAD -- "$@"
}

# print_upgrade: prints the upgrade steps, including those that only some releases need
print_upgrade() {
	local scripts settings
	cat <<-TEXT

		## Upgrade

		First read \`deploy/docs/upgrading.md\`, which lists the changes that you may need to act on. From the
		previous release, these commands perform a rolling upgrade, so pushes and pulls continue to work.

		- **Debian package:** \`apt install ./packhouse_${version}_\$(dpkg --print-architecture).deb\`
		- **Client only:** \`apt install ./packhouse-client_${version}_\$(dpkg --print-architecture).deb\`
		- **Clone:** \`git fetch --tags && git checkout v$version && deploy/up --detach\`
		- **Kubernetes:** push the image to the registry that your nodes pull from, then run
		  \`helm upgrade packhouse packhouse-$version-chart.tgz\` with your existing values

	TEXT
	scripts=$("${notes_git[@]}" diff --name-only --diff-filter=A "$since" HEAD -- metadb/schema/changes | wc -l)
	((scripts == 0)) ||
		echo "- **The database schema changes** (migrations: $scripts). The commands above migrate it" \
			"automatically. If you start the programs yourself, back up the database and run" \
			"\`packhouse-metadb migrate\` first."
	! has_changed deploy/chart/alerts.yaml deploy/chart/dashboard.json ||
		echo "- **Alerts or the dashboard have changed.** Load \`alerts.yaml\` and \`dashboard.json\` again," \
			"unless the chart does that for you."
	settings=$(comm -13 <(list_settings "$since") <(list_settings HEAD) | quote_names)
	[ -z "$settings" ] || echo "- **New optional settings:** $settings."
	settings=$(comm -23 <(list_settings "$since") <(list_settings HEAD) | quote_names)
	[ -z "$settings" ] || echo "- **Removed settings:** $settings. Delete them from your configuration."
}

print_notes() {
	local changes new other
	changes=$(list_changes)
	new=$(group_changes new <<<"$changes")
	other=$(group_changes other <<<"$changes")
	printf '# Packhouse %s\n\n' "$version"
	if [ -n "$since" ]; then
		echo "Changes since $since_name."
		print_upgrade
	else
		echo "This is the first release. The manual starts at \`deploy/docs/README.md\`."
	fi
	[ -z "$new" ] || printf '\n## Features and visible changes\n%s\n' "$new"
	[ -z "$other" ] || printf '\n## Other changes\n%s\n' "$other"
}
