# The schema becomes C arrays in the build folder.
set(schema_c ${CMAKE_CURRENT_BINARY_DIR}/schema_files.c)
file(GLOB_RECURSE schema_sql CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/schema/*.sql)
add_custom_command(OUTPUT ${schema_c}
	COMMAND ${CMAKE_COMMAND} -DOUT=${schema_c} -DSCHEMA_DIR=${CMAKE_CURRENT_SOURCE_DIR}/schema
		-P ${CMAKE_CURRENT_SOURCE_DIR}/schema/embed.cmake
	DEPENDS ${schema_sql} schema/order schema/embed.cmake ${PROJECT_SOURCE_DIR}/deploy/packaging/cmake/embed.cmake
	VERBATIM)

packhouse_library(packhouse_planner
	cluster/planner/plan.c cluster/planner/plan_board.c cluster/planner/plan_even.c cluster/planner/plan_place.c
	cluster/planner/plan_share.c cluster/planner/plan_table.c
	LINK packhouse_model)

file(GLOB object_rows CONFIGURE_DEPENDS objects/*.c)
file(GLOB pg_client CONFIGURE_DEPENDS pg/*.c pg/pool/*.c pg/standbys/*.c)

packhouse_library(packhouse_metadb
	open.c
	accounts/account_changes.c accounts/account_list.c accounts/accounts.c
	accounts/audit_log.c accounts/forges.c accounts/former_names.c accounts/organization_rows.c accounts/repositories.c
	accounts/repository_access.c accounts/robots.c accounts/teams.c
	cluster/cluster_rows.c cluster/collect.c cluster/consistency.c cluster/gateway_key.c cluster/keys.c cluster/layout.c
	cluster/map_watch.c cluster/pending_work.c
	cluster/moves.c cluster/replicas.c cluster/mark_out.c
	cluster/node_beats.c cluster/node_change.c cluster/node_replace.c cluster/partitions.c
	cluster/actions/node_action.c cluster/actions/node_report.c cluster/storage_state.c
	core/cache.c core/metadb.c core/modes.c core/pg_tx.c core/query.c core/standby.c
	credentials/device_logins.c credentials/directories.c credentials/identities.c credentials/identity_requests.c
	credentials/issuers.c credentials/key_watch.c credentials/sign_in.c credentials/sso.c
	credentials/invitations.c credentials/renewals.c credentials/sign_in_policy.c credentials/signing_keys.c
	credentials/token_last_used.c credentials/token_list.c credentials/token_text.c credentials/tokens.c
	accounts/delegations.c accounts/group_mappings.c hooks/hooks.c
	migrate/changes.c migrate/migrate.c migrate/requirements.c migrate/plan.c migrate/session.c migrate/wait.c
	migrate/old_processes.c migrate/relay.c
	packages/copies.c packages/downloads.c packages/explain.c packages/package_access.c packages/package_detail.c
	packages/package_list.c packages/package_settings.c packages/tags.c packages/version_deletes.c
	packages/package_roles.c packages/usage.c packages/version_sort.c packages/versions.c
	problems/detail.c problems/list.c problems/operations.c problems/remedy.c problems/reporter.c problems/streak.c
	remotes/cache_refs.c remotes/eviction.c remotes/fills.c remotes/gauges.c remotes/jobs.c remotes/manage.c
	remotes/imports.c remotes/mirrors.c remotes/remotes.c remotes/rule_state.c
	registry/auth_cache.c registry/blobs.c registry/deletes.c registry/lookup_authorize.c registry/lookup_blob.c
	registry/lookup.c registry/lookup_cached.c
	registry/lookup_caller.c registry/lookup_manifest.c registry/manifests.c registry/mounts.c registry/packages.c
	registry/quotas.c
	registry/referrers.c registry/uploads.c
	retention/evaluate.c retention/int64_list.c retention/holds.c retention/policy.c retention/rules.c retention/run.c
	retention/bulk.c retention/remove.c retention/series.c retention/sites.c retention/stored.c
	accounts/managed_objects.c
	secrets/reencrypt.c secrets/secret_watch.c secrets/secrets.c
	trust/inspections.c trust/policies.c trust/reports.c trust/scan_jobs.c trust/scanners.c trust/security.c trust/signers.c trust/verdicts.c
	${pg_client} ${object_rows} ${schema_c}
	LINK packhouse_planner PkgConfig::PQ PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::JANSSON)

packhouse_library(packhouse_directory directory/directory.c directory/link.c directory/session.c directory/syntax.c
	LINK packhouse_model PkgConfig::LDAP PkgConfig::SSL PkgConfig::JANSSON)

# Moves bytes between the disks and the bucket, for gateways and keepers.
file(GLOB transfer_sources CONFIGURE_DEPENDS transfer/*.c)
packhouse_library(packhouse_transfer ${transfer_sources}
	LINK packhouse_metadb packhouse_storage_client packhouse_bucket)

# A new job or command needs no entry here: see keeper/jobs/README.md and cli/README.md.
file(GLOB keeper_jobs CONFIGURE_DEPENDS keeper/jobs/*.c keeper/admin/*.c keeper/bucket/*.c)
file(GLOB keeper_commands CONFIGURE_DEPENDS cli/*.c)

packhouse_program(packhouse-metadb
	${keeper_jobs} ${keeper_commands}
	keeper/clone_detect.c keeper/enrollment.c keeper/key_rotation.c keeper/lease.c keeper/node_registry.c
	keeper/kubernetes/api.c keeper/kubernetes/rollout.c
	keeper/repair/blob_recovery.c keeper/repair/cluster.c keeper/repair/compare.c
	keeper/repair/check.c keeper/repair/check_report.c
	keeper/repair/eta.c keeper/repair/flap_damping.c keeper/repair/inventory.c
	keeper/repair/pulls.c keeper/repair/strays.c keeper/repair/throttle.c
	forges/fetch.c forges/forge.c forges/gitea.c forges/github.c forges/gitlab.c
	forges/fetch_pages.c forges/json_repair.c forges/list.c
	forges/sync/common.c forges/sync/export.c forges/sync/forge_sync.c forges/sync/members.c
	forges/sync/names.c forges/sync/organization.c forges/sync/repositories.c forges/sync/sync.c forges/sync/teams.c
	forges/sync/status.c forges/sync/wanted.c
	LINK packhouse_directory packhouse_transfer packhouse_metadb packhouse_json packhouse_storage_client packhouse_bucket packhouse_wire packhouse_oidc packhouse_outgoing PkgConfig::JANSSON)
