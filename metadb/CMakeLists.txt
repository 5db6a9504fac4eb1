# The schema becomes C arrays in the build folder.
set(schema_c ${CMAKE_CURRENT_BINARY_DIR}/schema_files.c)
packhouse_embed(${schema_c} schema *.sql order)

packhouse_program(packhouse-metadb cli forges keeper
	LINK packhouse_directory packhouse_transfer packhouse_metadb packhouse_json packhouse_storage_client packhouse_bucket
		packhouse_wire packhouse_oidc packhouse_outgoing PkgConfig::JANSSON)

packhouse_library(packhouse_planner cluster/planner LINK packhouse_model)
packhouse_library(packhouse_directory directory LINK packhouse_model PkgConfig::LDAP PkgConfig::SSL PkgConfig::JANSSON)

# Moves bytes between the disks and the bucket, for gateways and keepers.
packhouse_library(packhouse_transfer transfer LINK packhouse_metadb packhouse_storage_client packhouse_bucket)

packhouse_library(packhouse_metadb . ${schema_c}
	LINK packhouse_planner PkgConfig::PQ PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::JANSSON)
