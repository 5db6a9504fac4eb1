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
# terminating zero. The assembler reads the file, because generating and compiling an initializer list takes seconds per megabyte.
# The code includes the file's hash, because a compiler cache does not see what the assembler reads.
function(embed_file variable symbol file)
	file(SHA256 "${file}" hash)
	string(APPEND ${variable} "extern const unsigned char ${symbol}[];\n"
		"__asm__(\".pushsection .rodata; .globl ${symbol}; .hidden ${symbol}\\n\"\n"
		"\t\"${symbol}: .incbin \\\"${file}\\\"; .byte 0; .popsection /* ${hash} */\");\n")
	set(${variable} "${${variable}}" PARENT_SCOPE)
endfunction()
