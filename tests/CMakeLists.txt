foreach(directory bench db fuzz interpose net scale unit)
	add_subdirectory(${directory})
	set_property(DIRECTORY ${directory} PROPERTY LABELS ${directory})
endforeach()
