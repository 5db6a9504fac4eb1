# Embeds the web UI in a C array, uncompressed and gzipped: cmake -DOUT=FILE -DDIR=DIR -P embed.cmake
#
# An extra request slows a page more than extra bytes do. Each page therefore loads only the shared core.js and one script,
# which contains its texts (text/NAME.LANGUAGE.js) and the other modules that it imports. Comments and indenting tabs are
# removed, the latter also within template literals.
cmake_minimum_required(VERSION 3.21...4.4)
include(${CMAKE_CURRENT_LIST_DIR}/asset_table.cmake)

# behind_NAME lists scripts that are not modules: they are appended to NAME.js and share its scope.
set(behind_core frame forms components)
set(behind_health disks)
set(behind_settings access)

# sources VARIABLE NAME LANGUAGE: the files that make up site/NAME.js, below DIR
function(sources variable name language)
	set(all site/${name}.js)
	if(EXISTS "${DIR}/text/${name}.${language}.js")
		list(PREPEND all text/${name}.${language}.js)
	endif()
	foreach(part ${behind_${name}})
		list(APPEND all site/${part}.js)
	endforeach()
	set(${variable} ${all} PARENT_SCOPE)
endfunction()

# script VARIABLE NAME LANGUAGE: their text without comments. An imported module becomes a function that is called at once and
# returns its exports, so that each module keeps its own scope. `import {a as b}` is not supported.
function(script variable name language)
	sources(files ${name} ${language})
	set(text "")
	foreach(file ${files})
		file(READ "${DIR}/${file}" part)
		string(APPEND text "\n${part}")
	endforeach()
	string(REGEX REPLACE "/[*][*]([^*]|[*]+[^*/])*[*]+/ ?" "" text "${text}")
	string(REGEX REPLACE "\n\t*//[^\n]*" "" text "${text}")
	if(text MATCHES "\nimport shared from \"./([a-z_.]+)\";")
		file(READ "${DIR}/text/${CMAKE_MATCH_1}" json)
		string(REPLACE "${CMAKE_MATCH_0}" "\nconst shared = ${json};" text "${text}")
	endif()
	string(REGEX MATCHALL "import {[^}]*} from \"./core.js\"" core "${text}") # before the texts, which use it
	string(REGEX REPLACE "import {[^}]*} from \"./core.js\";" "" text "${text}")
	list(TRANSFORM core REPLACE "import ({.*}) from .*" "const \\1 = core")
	list(JOIN core ";" core)
	string(PREPEND text "${core};")
	string(REGEX MATCHALL "} from \"./[a-z_]+" imports "${text}")
	list(TRANSFORM imports REPLACE ".*/" "")
	foreach(module ${imports})
		script(inner ${module} ${language})
		string(REGEX MATCHALL "\nexport [a-z ]*[{ ][A-Za-z]+" exports "${inner}")
		list(TRANSFORM exports REPLACE ".*[{ ]" "")
		list(JOIN exports ", " exports)
		string(REGEX REPLACE "\nexport ({[^}]*};)?" "\n" inner "${inner}")
		string(REGEX REPLACE "import ({[^}]*}) from \"./${module}.js\";" "const \\1 = (() => {@\nreturn {${exports}};\n})();"
			text "${text}")
		string(REPLACE "{@" "{${inner}" text "${text}")
	endforeach()
	if(text MATCHES "\nimport [^(]")
		message(FATAL_ERROR "site/${name}.js has an import that cannot be inlined: end it with `} from \"./NAME.js\";` on one line")
	endif()
	set(${variable} "${text}" PARENT_SCOPE)
endfunction()

# add NAME SOURCES TEXT: adds an asset and records its source files
set(work "${OUT}.files")
file(REMOVE_RECURSE "${work}")
set(names "")
function(add name sources text)
	file(WRITE "${work}/${name}" "${text}")
	set(names ${names} "${name}" PARENT_SCOPE)
	string(REPLACE ";" " " sources "${sources}")
	set("sources_${name}" "${sources}" PARENT_SCOPE)
endfunction()

# The parts of style.css. A later part overrides an earlier one.
set(parts base controls frame components chart dashboard severity tables package security findings organization
	empty forms help manual settings search admin displays)
list(TRANSFORM parts REPLACE ".+" "style/\\0.css")
set(style "")
foreach(file ${parts})
	file(READ "${DIR}/${file}" part)
	string(APPEND style "${part}")
endforeach()
string(REGEX REPLACE "/[*][^*]*[*]/|\t" "" style "${style}")
add(style.css "${parts}" "${style}")

file(GLOB languages RELATIVE "${DIR}/text" "${DIR}/text/core.*.js")
file(GLOB scripts RELATIVE "${DIR}/site" "${DIR}/site/*.js")
list(TRANSFORM languages REPLACE "^core\\.(.*)\\.js$" "\\1")
list(TRANSFORM scripts REPLACE "\\.js$" "")
list(REMOVE_ITEM scripts ${behind_core} ${behind_health} ${behind_settings})
foreach(language ${languages})
	foreach(name ${scripts})
		sources(files ${name} ${language})
		script(text ${name} ${language})
		string(REGEX REPLACE "\n\t+" "\n" text "${text}")
		if(NOT name STREQUAL "core")
			string(PREPEND text "import * as core from \"./core.js\";")
		endif()
		add("${language}/${name}.js" "${files}" "${text}")
	endforeach()
endforeach()

file(GLOB shared RELATIVE "${DIR}/text" "${DIR}/text/*.json")
foreach(name ${shared})
	file(READ "${DIR}/text/${name}" json)
	add(${name} text/${name} "${json}")
endforeach()

write_asset_table("${OUT}" web "${work}" ${names})
