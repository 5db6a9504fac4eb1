# Turns this folder into C arrays: cmake -DOUT=FILE -DDIR=DIR -P embed.cmake
include(${CMAKE_CURRENT_LIST_DIR}/../../deploy/packaging/cmake/embed.cmake)
set(bodies "")
set(count 0)

# embed(FILE): ROW_SQL names its bytes
macro(embed file)
	math(EXPR count "${count} + 1")
	embed_file(bodies schema_sql_${count} "${file}")
	set(row_sql "(const char *)schema_sql_${count}")
endmacro()

set(files "")
set(constants "")
file(STRINGS "${DIR}/order" order)
foreach(name ${order})
	embed("${DIR}/${name}")
	string(APPEND files "\t{\"${name}\", ${row_sql}},\n")
	file(READ "${DIR}/${name}" sql)
	string(REGEX MATCHALL "[ \t(]:[A-Z]+_[A-Z0-9_]+" named "${sql}")
	list(APPEND constants ${named})
endforeach()
list(TRANSFORM constants REPLACE "^.:(.*)" "\t{\"\\1\", \\1},\n")
list(REMOVE_DUPLICATES constants)
list(JOIN constants "" constants)

set(changes "")
file(GLOB scripts "${DIR}/changes/[!.]*.sql")
list(SORT scripts)
foreach(script ${scripts})
	if(NOT script MATCHES "/[0-9][0-9][0-9][0-9]_[^/]+$")
		message(FATAL_ERROR "${script} is misnamed: rename it to NNNN_name.sql")
	endif()
	embed("${script}")
	get_filename_component(name "${script}" NAME_WE)
	string(SUBSTRING "${name}" 0 4 digits)
	math(EXPR version "1${digits} - 10000")
	string(APPEND changes "\t{${version}, \"${name}\", ${row_sql}},\n")
endforeach()

file(WRITE "${OUT}" "#include \"metadb/schema_constants.h\"\n#include \"metadb/migrate/schema.h\"\n\n${bodies}\n"
	"const struct schema_constant schema_constants[] = {\n${constants}\t{NULL, 0},\n};\n"
	"const struct schema_file schema_files[] = {\n${files}};\n"
	"const size_t schema_files_count = sizeof(schema_files) / sizeof(schema_files[0]);\n"
	"const struct schema_change schema_changes[] = {\n${changes}};\n"
	"const size_t schema_changes_count = sizeof(schema_changes) / sizeof(schema_changes[0]);\n")
