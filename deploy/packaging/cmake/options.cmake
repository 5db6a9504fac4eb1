# Build options, and the compiler flags that they select. deploy/docs/building.md documents them.
option(PACKHOUSE_WERROR "Treat compiler warnings as errors" OFF)
option(PACKHOUSE_CLIENT_ONLY "Build only the command-line client, which needs libcurl, jansson, libsodium, libyaml and libjq" OFF)
option(PACKHOUSE_FAILPOINTS "Compile in the failpoints that the fault tests use; not for production" OFF)
option(PACKHOUSE_FUZZ "Build the libFuzzer targets; requires clang" OFF)
set(PACKHOUSE_SANITIZE "" CACHE STRING "Sanitizers, as for -fsanitize: address,undefined or thread")
set(PACKHOUSE_BUILD "" CACHE STRING "A preset that overrides the other options: release, dev, check, asan, tsan, coverage or fuzz")

# Presets: build type, failpoints, sanitizers, and the flags that replace those of the build type.
set(preset_release  Release OFF ""                "-O2 -g1")
set(preset_dev      Debug   ON  ""                "-O0 -g")
set(preset_check    Debug   ON  ""                "-O0")
set(preset_asan     Debug   ON  address,undefined "-O0 -g1")
set(preset_tsan     Debug   ON  thread            "-O0 -g1")
set(preset_coverage Debug   ON  ""                "-O0 -g --coverage")
set(preset_fuzz     Debug   OFF address,undefined "-O1 -g1")

if(PACKHOUSE_BUILD)
	if(NOT DEFINED preset_${PACKHOUSE_BUILD})
		message(FATAL_ERROR "PACKHOUSE_BUILD=${PACKHOUSE_BUILD}: use release, dev, check, asan, tsan, coverage or fuzz")
	endif()
	list(POP_FRONT preset_${PACKHOUSE_BUILD} CMAKE_BUILD_TYPE PACKHOUSE_FAILPOINTS PACKHOUSE_SANITIZE flags)
	string(TOUPPER ${CMAKE_BUILD_TYPE} type)
	set(CMAKE_C_FLAGS_${type} ${flags})
	string(COMPARE EQUAL ${PACKHOUSE_BUILD} fuzz PACKHOUSE_FUZZ)
elseif(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
	set(CMAKE_BUILD_TYPE Release CACHE STRING "Release, Debug, RelWithDebInfo or MinSizeRel" FORCE)
endif()

# CMake accepts any word here: a misspelled OFF is true, and an unknown build type is not optimized.
function(require_value name pattern choices)
	string(TOLOWER "${${name}}" value)
	if(NOT value MATCHES "^(${pattern})?$")
		message(FATAL_ERROR "${name}=${${name}}: use ${choices}")
	endif()
endfunction()
foreach(name PACKHOUSE_CLIENT_ONLY PACKHOUSE_WERROR PACKHOUSE_FAILPOINTS PACKHOUSE_FUZZ PACKHOUSE_TESTS)
	require_value(${name} "on|off|true|false|yes|no|y|n|1|0" "ON or OFF")
endforeach()
require_value(CMAKE_BUILD_TYPE "release|debug|relwithdebinfo|minsizerel|none"
	"Release, Debug, RelWithDebInfo, MinSizeRel or None")
require_value(PACKHOUSE_SANITIZE "off|(,?(address|undefined|thread|leak|memory))+"
	"OFF, or a comma-separated list of address, undefined, thread, leak and memory")

# Releases are tested and benchmarked with -O2. Flags that the user has set are left alone.
if(CMAKE_C_FLAGS_RELEASE STREQUAL "-O3 -DNDEBUG")
	set(CMAKE_C_FLAGS_RELEASE "-O2 -g")
endif()
# Assertions stay enabled in every build type: they check preconditions, and they are cheap.
add_compile_options(-UNDEBUG)
if(NOT APPLE)
	add_link_options(-Wl,-z,relro,-z,now)
endif()

if(PACKHOUSE_WERROR)
	add_compile_options(-Werror)
endif()

if(PACKHOUSE_FAILPOINTS)
	add_compile_definitions(PACKHOUSE_FAILPOINTS)
	install(CODE [[message(WARNING "These programs contain failpoints. Do not use them in production.")]])
endif()

if(PACKHOUSE_BUILD STREQUAL coverage) # confined servers must write their counters
	add_compile_definitions(PACKHOUSE_COVERAGE_DIR="${PROJECT_BINARY_DIR}")
endif()

set(optimized $<CONFIG:Release,RelWithDebInfo,MinSizeRel>)
if(PACKHOUSE_SANITIZE)
	add_compile_options(-fsanitize=${PACKHOUSE_SANITIZE} -fno-sanitize-recover=all)
	add_link_options(-fsanitize=${PACKHOUSE_SANITIZE})
elseif(NOT CMAKE_C_FLAGS MATCHES _FORTIFY_SOURCE)
	# Fortification requires optimization. Some compilers predefine the macro.
	add_compile_options("$<${optimized}:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=3>")
endif()

# These flags limit what undefined behavior can do. They would hide it from the sanitizers.
if(NOT PACKHOUSE_SANITIZE)
	set(branches_x86_64 -fcf-protection)
	set(branches_aarch64 -mbranch-protection=standard)
	set(hardening -ftrivial-auto-var-init=zero -fno-delete-null-pointer-checks -fno-strict-overflow -fno-strict-aliasing
		$<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all> ${branches_${CMAKE_SYSTEM_PROCESSOR}})
	add_compile_options("$<${optimized}:${hardening}>")
endif()

if(PACKHOUSE_FUZZ)
	if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
		message(FATAL_ERROR "The fuzz targets require clang: add -DCMAKE_C_COMPILER=clang-22")
	endif()
	add_compile_options(-fsanitize=fuzzer-no-link)
endif()
