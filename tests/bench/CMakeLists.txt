packhouse_program(packhouse-load load/main.c LINK packhouse_load)
packhouse_library(packhouse_load load LINK packhouse_base PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::JANSSON m)
