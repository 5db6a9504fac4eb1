# shellcheck shell=bash
# The number of copies, when the cluster runs already. The keeper's setting only counts for a new one.

# await_copies: has the keeper told to make as many as the command line says, when all daemons have joined
await_copies() {
	local begin=$SECONDS copies=${option[replicas]} said
	[ "$first" = no ] && [ -n "${given[replicas]+x}" ] || return 0
	((copies > 0)) || copies=$((${#daemons[@]} < 3 ? ${#daemons[@]} : 3))
	until have_joined || ((SECONDS - begin >= 60)); do
		sleep 1
	done
	if ! said=$(run_nodes replicas "$copies"); then
		option[replicas]=$replicas_before
		write_options
		die "--replicas $copies: ${said#packhouse-metadb: nodes: }"
	fi
	say "the replica count is set to $copies; the keeper adjusts existing data in the background"
}
