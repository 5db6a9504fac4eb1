# The schema becomes C arrays in the build folder.
set(schema_c ${CMAKE_CURRENT_BINARY_DIR}/schema_files.c)
packhouse_embed(${schema_c} schema *.sql order)

# These are separate libraries so that a fuzzer can link them.
packhouse_library(packhouse_detail problems/detail.c LINK packhouse_model PkgConfig::JANSSON)
set(chat_texts_c ${CMAKE_CURRENT_BINARY_DIR}/chat_texts.c)
packhouse_embed(${chat_texts_c} keeper/chat ../../../gateway/web/text/*.json)
packhouse_library(packhouse_chat keeper/chat ${chat_texts_c} LINK packhouse_detail packhouse_outgoing packhouse_model PkgConfig::PQ)

# Requests to forges, for the gateways' sign-in and the keeper's sync.
packhouse_library(packhouse_forge_client forges/client LINK packhouse_oidc)

packhouse_program(packhouse-metadb cli forges keeper
	LINK packhouse_directory packhouse_transfer packhouse_metadb packhouse_json packhouse_storage_client packhouse_bucket
		packhouse_chat packhouse_wire packhouse_forge_client packhouse_oidc packhouse_outgoing PkgConfig::JANSSON)

packhouse_library(packhouse_planner cluster/planner LINK packhouse_model)
packhouse_library(packhouse_directory directory LINK packhouse_model PkgConfig::LDAP PkgConfig::SSL PkgConfig::JANSSON)

# Moves bytes between the disks and the bucket, for gateways and keepers.
packhouse_library(packhouse_transfer transfer LINK packhouse_metadb packhouse_storage_client packhouse_bucket)

packhouse_library(packhouse_metadb . ${schema_c}
	LINK packhouse_detail packhouse_planner PkgConfig::PQ PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::JANSSON)
