# What `cmake --install` brings beside the programs: the command `packhouse` with deploy/up's scripts, units, manual. The
# Debian package (deb) is made of the same files. Folders named like PREFIX/lib/packhouse stand in units as /usr/lib/….
set(home lib/packhouse/deploy)
install(PROGRAMS up down packhouse DESTINATION ${home})
install(DIRECTORY host/lib DESTINATION ${home})
install(DIRECTORY host/command DESTINATION ${home} FILES_MATCHING PATTERN *.sh)
install(FILES chart/backup.sh DESTINATION ${home}/chart)
install(DIRECTORY chart/sql DESTINATION ${home}/chart)
install(PROGRAMS scanner/get-tools DESTINATION ${home}/scanner)
install(FILES packages/scanner DESTINATION ${home}/packages)
install(PROGRAMS host/systemd/run-process DESTINATION ${home}/system)

install(FILES host/command/complete.bash DESTINATION share/bash-completion/completions RENAME packhouse)
install(FILES host/command/_packhouse DESTINATION share/zsh/vendor-completions)
install(FILES chart/alerts.yaml chart/dashboard.json DESTINATION share/packhouse)
install(DIRECTORY docs/ DESTINATION share/doc/packhouse/manual)
install(FILES host/systemd/sysusers.conf DESTINATION lib/sysusers.d RENAME packhouse.conf)
install(FILES host/systemd/logrotate DESTINATION etc/logrotate.d RENAME packhouse)
install(FILES host/systemd/defaults DESTINATION etc/default RENAME packhouse)

install(CODE "set(source \"${CMAKE_CURRENT_SOURCE_DIR}\")\nset(run_client \"${PROJECT_BINARY_DIR}/run-client\")")
install(CODE [[
	set(root "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}")
	file(CREATE_LINK ../lib/packhouse/deploy/packhouse "${root}/bin/packhouse" SYMBOLIC)
	file(MAKE_DIRECTORY "${root}/share/man/man1" "${root}/lib/packhouse/deploy/host")
	foreach(part lib command) # The scripts use the paths of a clone.
		file(CREATE_LINK ../${part} "${root}/lib/packhouse/deploy/host/${part}" SYMBOLIC)
	endforeach()
	execute_process(COMMAND env "PACKHOUSE_CLIENT=${run_client}" "${source}/packhouse" man
		OUTPUT_FILE "${root}/share/man/man1/packhouse.1" COMMAND_ERROR_IS_FATAL ANY)

	set(units "${root}/lib/systemd/system")
	file(GLOB files "${source}/host/systemd/packhouse*")
	foreach(file ${files})
		get_filename_component(name "${file}" NAME)
		file(READ "${file}" text)
		string(REPLACE "/usr/" "${CMAKE_INSTALL_PREFIX}/" text "${text}")
		file(WRITE "${units}/${name}" "${text}")
	endforeach()
	file(COPY "${source}/host/systemd/sandbox.conf" DESTINATION "${units}/packhouse-.service.d" NO_SOURCE_PERMISSIONS)
	file(WRITE "${units}/packhouse-backup.service.d/sandbox.conf" "# Hides the shared drop-in of this name.\n")
	file(WRITE "${units}/packhouse-refresh.service.d/sandbox.conf" "# Hides the shared drop-in of this name.\n")
	file(READ "${source}/host/systemd/scanner.conf" text)
	file(WRITE "${units}/packhouse-scanner@.service.d/scanner.conf" "${text}")
	file(WRITE "${units}/packhouse-scanner.service.d/scanner.conf"
		"${text}ReadWritePaths=/var/lib/packhouse/scanner\n")
]])

# `cmake --build build --target manual` regenerates the committed files that packaging/reference/README.md lists.
add_executable(generate-manual packaging/reference/generate.c packaging/reference/rest_api.c)
target_link_libraries(generate-manual PRIVATE packhouse_openapi packhouse_gateway_text)
target_compile_definitions(generate-manual PRIVATE CLIENT_PROGRAM="$<TARGET_FILE:packhouse-client>")
add_dependencies(generate-manual packhouse-client)
add_custom_target(manual VERBATIM COMMAND generate-manual ${PROJECT_SOURCE_DIR}
	$<TARGET_FILE:packhouse-gateway> $<TARGET_FILE:packhouse-metadb> $<TARGET_FILE:packhouse-storage>
	$<TARGET_FILE:packhouse-scanner>)
add_custom_target(settings)
add_dependencies(settings manual)
