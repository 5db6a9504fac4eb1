# The compiler runs during the build, so it is never instrumented.
add_executable(compile-manual)
packhouse_sources(compile-manual compile.c)
target_link_libraries(compile-manual PRIVATE PkgConfig::CMARK PkgConfig::JANSSON)
target_compile_options(compile-manual PRIVATE -fno-sanitize=all)
target_link_options(compile-manual PRIVATE -fno-sanitize=all)

set(docs ${PROJECT_SOURCE_DIR}/deploy/docs)
set(compiler ${CMAKE_CROSSCOMPILING_EMULATOR} $<TARGET_FILE:compile-manual>)
file(GLOB_RECURSE files CONFIGURE_DEPENDS ${docs}/*.md ${docs}/*.png)
file(CONFIGURE OUTPUT files.txt CONTENT "${files}") # changes when a file is deleted
add_custom_command(OUTPUT assets.c BYPRODUCTS operations.c
	COMMAND ${CMAKE_COMMAND} "-DCOMPILER=${compiler}" -DDIR=${docs} -DOUT=${CMAKE_CURRENT_BINARY_DIR}
		-P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
	DEPENDS compile-manual ${files} ${CMAKE_CURRENT_BINARY_DIR}/files.txt embed.cmake ../web/asset_table.cmake
		${PROJECT_SOURCE_DIR}/deploy/packaging/cmake/embed.cmake
	VERBATIM)

# Two libraries, so that an edit of the manual relinks only the gateway.
packhouse_library(packhouse_manual ${CMAKE_CURRENT_BINARY_DIR}/assets.c)
packhouse_library(packhouse_manual_operations ${CMAKE_CURRENT_BINARY_DIR}/operations.c)
add_dependencies(packhouse_manual_operations packhouse_manual)
