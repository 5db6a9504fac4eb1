# Finds the libraries and build tools. One error message names everything that is missing.
find_package(Threads REQUIRED)
find_package(PkgConfig)
if(NOT PKG_CONFIG_FOUND)
	message(FATAL_ERROR "pkg-config is missing. Install it (Debian package: pkg-config) and run cmake again.")
endif()

set(missing "")

# require(FOUND WHAT DEBIAN_PACKAGE): adds WHAT to the error message unless the variable FOUND is true
macro(require found what package)
	if(NOT ${found})
		string(APPEND missing "  ${what} (Debian package: ${package})\n")
	endif()
endmacro()

# require_library(NAME DEBIAN_PACKAGE MODULE…): defines the target PkgConfig::NAME
macro(require_library name package module)
	pkg_check_modules(${name} QUIET IMPORTED_TARGET ${module} ${ARGN})
	require(${name}_FOUND ${module} ${package})
endmacro()

require_library(JANSSON libjansson-dev jansson)
require_library(CURL libcurl4-openssl-dev libcurl)
if(NOT PACKHOUSE_CLIENT_ONLY)
	require_library(LIBEVENT libevent-dev libevent_core libevent_extra)
	require_library(ZMQ libzmq3-dev libzmq)
	require_library(PROTOBUFC libprotobuf-c-dev libprotobuf-c)
	require_library(CRYPTO libssl-dev libcrypto)
	require_library(SSL libssl-dev libssl)
	require_library(NGHTTP2 libnghttp2-dev libnghttp2)
	require_library(PQ libpq-dev libpq)
	require_library(ZLIB zlib1g-dev zlib)
	require_library(LMDB liblmdb-dev lmdb)
	find_library(HTTP_PARSER_LIBRARY http_parser)
	require(HTTP_PARSER_LIBRARY http-parser libhttp-parser-dev)
	find_program(PROTOC_C protoc-c)
	require(PROTOC_C protoc-c protobuf-c-compiler)
endif()

if(NOT DEFINED PACKHOUSE_TESTS)
	pkg_check_modules(CMOCKA QUIET cmocka)
endif()
option(PACKHOUSE_TESTS "Build the tests; on by default if cmocka is installed" ${CMOCKA_FOUND})
if(PACKHOUSE_TESTS)
	require_library(CMOCKA libcmocka-dev cmocka)
endif()

if(missing)
	message(FATAL_ERROR "These dependencies are missing:\n${missing}"
		"Install them with their development files and run cmake again.")
endif()
message(STATUS "Packhouse: build type ${CMAKE_BUILD_TYPE}, tests ${PACKHOUSE_TESTS}, failpoints ${PACKHOUSE_FAILPOINTS}")
