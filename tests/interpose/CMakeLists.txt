# Preloaded into programs by tests; never installed. The libraries themselves are not sanitized. A sanitized program can
# load them if clang built it: gcc's runtime refuses to start unless it is the first library.
foreach(name disk_faults clock_skew old_landlock virtual_sleep)
	add_library(${name} MODULE ${name}.c)
	set_target_properties(${name} PROPERTIES PREFIX "")
	# Fortified headers have inline bodies for the calls that these define.
	target_compile_options(${name} PRIVATE -U_FORTIFY_SOURCE -fno-sanitize=all)
	target_link_options(${name} PRIVATE -fno-sanitize=all)
	target_link_libraries(${name} PRIVATE ${CMAKE_DL_LIBS})
endforeach()
