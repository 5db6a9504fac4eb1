# The command-line client. It compiles the few files of proto/ that it uses, because packhouse_base needs libevent and ZeroMQ.
set(shared base/arena.c base/err.c base/file.c base/log.c base/log_json.c base/pem.c base/plain_text.c base/spelling.c
	base/rfc3339.c base/uri_escape.c base/utf8.c json/check_text.c json/json_text.c json/bucket_text.c json/nodes_text.c
	json/pattern_marks.c json/report_text.c json/status_text.c
	settings/deployment.c settings/syntax.c settings/value.c)
list(APPEND shared http/headers.c http/transfer.c model/digest.c model/name.c)
list(TRANSFORM shared PREPEND ${PROJECT_SOURCE_DIR}/proto/)
packhouse_library(packhouse_client_syntax import/parse.c url.c ${shared} LINK PkgConfig::CURL PkgConfig::JANSSON)
# The parts of `packhouse apply` that send no requests.
packhouse_library(packhouse_client_document invocation.c
	apply/document.c apply/kinds.c apply/objects.c apply/schema.c apply/values.c apply/yaml.c
	LINK packhouse_client_syntax PkgConfig::YAML)

set_property(GLOBAL APPEND PROPERTY assigned_sources ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes/credential_provider.c)
add_executable(packhouse-client)
packhouse_sources(packhouse-client . ${PROJECT_SOURCE_DIR}/proto/model/base64.c)
target_link_libraries(packhouse-client PRIVATE packhouse_client_document PkgConfig::SODIUM ${JQ_LIBRARY})

# The scripts that `packhouse completion SHELL` prints.
set(scripts ${PROJECT_SOURCE_DIR}/deploy/host/command)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${scripts}/complete.bash ${scripts}/_packhouse)
embed_file(completions bash_completion ${scripts}/complete.bash)
embed_file(completions zsh_completion ${scripts}/_packhouse)
file(CONFIGURE OUTPUT completions.c CONTENT "${completions}")
target_sources(packhouse-client PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/completions.c)

if(APPLE) # Homebrew is not in the compiler's search path
	find_path(JQ_INCLUDE_DIR jq.h REQUIRED)
	target_include_directories(packhouse-client PRIVATE ${JQ_INCLUDE_DIR})
endif()

# The kubelet's credential provider. Sanitizers do not support static linking.
if(NOT PACKHOUSE_CLIENT_ONLY)
	packhouse_program(packhouse-credential-provider kubernetes/credential_provider.c)
	if(PACKHOUSE_SANITIZE)
		target_link_libraries(packhouse-credential-provider PRIVATE PkgConfig::JANSSON)
	else()
		target_link_libraries(packhouse-credential-provider PRIVATE -static-pie jansson)
		target_compile_options(packhouse-credential-provider PRIVATE -fPIE)
	endif()
endif()

# The installation runs the client to print the manual page. A cross-compiled client needs the emulator for that.
set(words ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:packhouse-client>)
list(JOIN words "' '" words)
file(GENERATE OUTPUT ${PROJECT_BINARY_DIR}/run-client CONTENT "#!/bin/sh\nexec '${words}' \"$@\"\n"
	FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
install(CODE "set(run_client \"${PROJECT_BINARY_DIR}/run-client\")" ALL_COMPONENTS)

# On a server, `packhouse` is the script that also manages the host, and runs this program. The component "client" installs
# the program itself under that name, so it is not part of a server's installation.
if(NOT PACKHOUSE_CLIENT_ONLY)
	install(TARGETS packhouse-client RUNTIME DESTINATION bin)
	install(CODE [[
		set(bin "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/bin")
		file(CREATE_LINK packhouse-client "${bin}/docker-credential-packhouse" SYMBOLIC)
	]])
	set(excluded EXCLUDE_FROM_ALL)
endif()
install(TARGETS packhouse-client RUNTIME DESTINATION bin COMPONENT client ${excluded})
install(FILES ../host/command/complete.bash DESTINATION share/bash-completion/completions RENAME packhouse COMPONENT client ${excluded})
install(FILES ../host/command/_packhouse DESTINATION share/zsh/vendor-completions COMPONENT client ${excluded})
install(CODE [[
	set(root "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")
	file(RENAME "${root}/bin/packhouse-client" "${root}/bin/packhouse")
	file(CREATE_LINK packhouse "${root}/bin/docker-credential-packhouse" SYMBOLIC)
	file(MAKE_DIRECTORY "${root}/share/man/man1")
	execute_process(COMMAND "${run_client}" man OUTPUT_FILE "${root}/share/man/man1/packhouse.1"
		COMMAND_ERROR_IS_FATAL ANY)
]] COMPONENT client ${excluded})
