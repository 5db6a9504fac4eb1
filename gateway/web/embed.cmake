# Bundles the web UI for each language, and embeds it in a C array: cmake -DOUT=FILE -DDIR=DIR -P embed.cmake
# README.md explains which imports are inlined.
cmake_minimum_required(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/asset_table.cmake)

set(work "${OUT}.files")
file(REMOVE_RECURSE "${work}")
file(COPY "${DIR}/text/" DESTINATION "${work}" NO_SOURCE_PERMISSIONS FILES_MATCHING PATTERN errors.*.json) # for message.c

file(GLOB entries RELATIVE "${DIR}/site" "${DIR}/site/*.js" "${DIR}/site/*.css")
list(REMOVE_ITEM entries components.js forms.js frame.js redraw.js access.js disks.js) # parts of core.js, settings.js and health.js
file(GLOB languages RELATIVE "${DIR}/text" "${DIR}/text/core.*.js")
list(TRANSFORM languages REPLACE "^core\\.(.*)\\.js$" "\\1")
foreach(language ${languages})
	execute_process(COMMAND esbuild ${entries} --bundle --external:*.js --resolve-extensions=.${language}.js,.js
			--format=esm --target=es2022 --minify --charset=utf8 --log-level=warning "--outdir=${work}/${language}"
		WORKING_DIRECTORY "${DIR}/site" COMMAND_ERROR_IS_FATAL ANY)
endforeach()

file(GLOB_RECURSE names RELATIVE "${work}" "${work}/*")
write_asset_table("${OUT}" web "${work}" ${names})
