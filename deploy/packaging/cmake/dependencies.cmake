# Finds the libraries and build tools. One error message names everything that is missing or too old.
# A comment after a minimum version names the feature that requires it.
if(NOT CMAKE_LIBRARY_ARCHITECTURE) # CMake cannot learn it from a compiler whose path contains a space
	set(CMAKE_LIBRARY_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR}-linux-gnu)
endif()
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

# require_library(NAME DEBIAN_PACKAGE MODULE[>=VERSION]…): defines the target PkgConfig::NAME
macro(require_library name package module)
	pkg_check_modules(${name} QUIET IMPORTED_TARGET ${module} ${ARGN})
	string(REGEX REPLACE ">=(.*)" " \\1 or later" description ${module})
	require(${name}_FOUND ${description} ${package})
endmacro()

require_library(JANSSON libjansson-dev jansson>=2.14) # json_object_getn()
require_library(YAML libyaml-dev yaml-0.1)
require_library(SODIUM libsodium-dev libsodium)
find_library(JQ_LIBRARY jq)
require(JQ_LIBRARY libjq libjq-dev)
require_library(CURL libcurl4-openssl-dev libcurl>=7.87) # CURLOPT_QUICK_EXIT
if(NOT PACKHOUSE_CLIENT_ONLY)
	if(NOT LINUX)
		message(FATAL_ERROR "The server needs Linux with glibc 2.34 or later. On this system, use Docker Compose "
			"(deploy/docs/compose.md), or build only the client with -DPACKHOUSE_CLIENT_ONLY=ON.")
	endif()
	require_library(LIBEVENT libevent-dev libevent_core>=2.1 libevent_extra) # event_gettime_monotonic()
	require_library(ZMQ libzmq3-dev libzmq>=4.3) # ZMQ_EVENT_HANDSHAKE_SUCCEEDED
	require_library(PROTOBUFC libprotobuf-c-dev libprotobuf-c)
	require_library(CRYPTO libssl-dev libcrypto>=3.0) # EVP_MD_fetch()
	require_library(SSL libssl-dev libssl)
	require_library(CMARK libcmark-gfm-dev libcmark-gfm)
	find_library(CMARK_EXTENSIONS_LIBRARY cmark-gfm-extensions)
	require(CMARK_EXTENSIONS_LIBRARY cmark-gfm-extensions libcmark-gfm-extensions-dev)
	require_library(NGHTTP2 libnghttp2-dev libnghttp2>=1.49) # nghttp2_session_change_extpri_stream_priority()
	require_library(PQ libpq-dev libpq>=14) # pipeline mode
	require_library(ZLIB zlib1g-dev zlib)
	require_library(ZSTD libzstd-dev libzstd>=1.4) # ZSTD_DCtx_setParameter()
	require_library(ARCHIVE libarchive-dev libarchive)
	require_library(EXPAT libexpat1-dev expat)
	require_library(LDAP libldap-dev ldap lber)
	require_library(QRENCODE libqrencode-dev libqrencode)
	require_library(LMDB liblmdb-dev lmdb)
	require_library(ISAL libisal-dev libisal)
	require_library(UUID uuid-dev uuid)
	find_library(ZXCVBN_LIBRARY zxcvbn)
	require(ZXCVBN_LIBRARY libzxcvbn libzxcvbn-dev)
	find_library(LLHTTP_LIBRARY llhttp)
	if(NOT LLHTTP_LIBRARY)
		find_path(LLHTTP_SOURCES llhttp.c PATHS /usr/share/llhttp NO_CMAKE_FIND_ROOT_PATH)
		require(LLHTTP_SOURCES llhttp "libllhttp-dev, or node-llhttp on Debian 12")
	endif()
	find_program(PROTOC_C protoc-c)
	require(PROTOC_C protoc-c protobuf-c-compiler)
	find_program(ESBUILD esbuild)
	require(ESBUILD esbuild esbuild)
endif()

if(NOT DEFINED PACKHOUSE_TESTS)
	pkg_check_modules(CMOCKA QUIET cmocka)
endif()
option(PACKHOUSE_TESTS "Build the tests; on by default if cmocka is installed" ${CMOCKA_FOUND})
if(PACKHOUSE_TESTS)
	require_library(CMOCKA libcmocka-dev cmocka)
endif()

if(missing)
	message(FATAL_ERROR "These dependencies are missing or too old:\n${missing}"
		"Install them with their development files and run cmake again.")
endif()
message(STATUS "Packhouse: build type ${CMAKE_BUILD_TYPE}, tests ${PACKHOUSE_TESTS}, failpoints ${PACKHOUSE_FAILPOINTS}")
