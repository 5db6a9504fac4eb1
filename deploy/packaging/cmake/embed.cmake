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
