# shellcheck shell=bash
# Changes the replica count of an existing cluster. The setting cluster.replicas applies only to a new one.

# apply_replica_count: waits until all storage daemons have joined, then passes --replicas to the keeper
apply_replica_count() {
	local begin=$SECONDS copies=${option[replicas]} said
	[ "$first" = no ] && [ -n "${given[replicas]+x}" ] || return 0
	((copies > 0)) || copies=$((${#daemons[@]} < 3 ? ${#daemons[@]} : 3))
	until have_joined || ((SECONDS - begin >= 60)); do
		sleep 1
	done
	if ! said=$(run_nodes replicas "$copies"); then
		option[replicas]=${saved_option[replicas]}
		write_options
		die "--replicas $copies: ${said#*packhouse-metadb: nodes: }"
	fi
	say "the replica count is set to $copies; the keeper adjusts existing data in the background"
}
