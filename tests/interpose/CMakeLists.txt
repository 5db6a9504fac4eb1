# Preloaded into programs by tests; never installed. A sanitizer's own library wants to be the first
# that is loaded, so there is none of this in those builds.
if(NOT PACKHOUSE_SANITIZE)
	foreach(name disk_faults clock_skew)
		add_library(${name} MODULE ${name}.c)
		set_target_properties(${name} PROPERTIES PREFIX "")
		# Fortified headers have inline bodies for the calls that these define.
		target_compile_options(${name} PRIVATE -U_FORTIFY_SOURCE)
		target_link_libraries(${name} PRIVATE ${CMAKE_DL_LIBS})
	endforeach()
endif()
