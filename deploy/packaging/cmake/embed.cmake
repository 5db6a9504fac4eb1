# packhouse_embed(OUTPUT DIRECTORY PATTERN…): DIRECTORY/embed.cmake generates the C file OUTPUT whenever a matching file
# below the directory is added, changed or deleted.
function(packhouse_embed output directory)
	get_filename_component(directory ${directory} ABSOLUTE)
	list(TRANSFORM ARGN PREPEND ${directory}/ OUTPUT_VARIABLE patterns)
	file(GLOB_RECURSE files CONFIGURE_DEPENDS ${patterns} ${directory}/*.cmake)
	file(CONFIGURE OUTPUT ${output}.inputs CONTENT "${files}")
	add_custom_command(OUTPUT ${output}
		COMMAND ${CMAKE_COMMAND} -DOUT=${output} -DDIR=${directory} -P ${directory}/embed.cmake
		DEPENDS ${files} ${output}.inputs ${CMAKE_CURRENT_FUNCTION_LIST_FILE}
		VERBATIM)
endfunction()

# embed_file(VARIABLE SYMBOL FILE): appends C code to VARIABLE that defines the array SYMBOL as the contents of FILE and a
# terminating zero. The code includes the file's hash, because ccache 4.7 sees an #embed only in its depend mode.
# The code must be written to the current binary directory. Its path to FILE is relative, because clang puts a checksum of
# the code into the debug information, and the build ID would depend on the location of the clone.
function(embed_file variable symbol file)
	file(SHA256 "${file}" hash)
	file(REAL_PATH "${file}" file)
	file(REAL_PATH "${CMAKE_CURRENT_BINARY_DIR}" directory)
	cmake_path(RELATIVE_PATH file BASE_DIRECTORY "${directory}")
	string(APPEND ${variable} "const unsigned char ${symbol}[] = { /* ${hash} */\n#embed \"${file}\" suffix(,)\n0};\n")
	set(${variable} "${${variable}}" PARENT_SCOPE)
endfunction()
