packhouse_library(packhouse_base async base compute http/headers.c problems settings
	LINK PkgConfig::ISAL PkgConfig::LIBEVENT PkgConfig::SODIUM PkgConfig::UUID PkgConfig::ZMQ Threads::Threads)
packhouse_library(packhouse_json json LINK packhouse_base PkgConfig::JANSSON)
packhouse_library(packhouse_outgoing outgoing LINK packhouse_base PkgConfig::CURL PkgConfig::SSL PkgConfig::CRYPTO)
packhouse_library(packhouse_oidc oidc LINK packhouse_json packhouse_model packhouse_outgoing)
packhouse_library(packhouse_model model LINK packhouse_base PkgConfig::CRYPTO m)
add_subdirectory(wire)
