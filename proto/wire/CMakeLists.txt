# wire.proto is translated at build time: nothing generated is in the repository.
set(WIRE_PB ${CMAKE_CURRENT_BINARY_DIR}/wire.pb-c)
add_custom_command(
	OUTPUT ${WIRE_PB}.c ${WIRE_PB}.h
	COMMAND ${PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} -I${CMAKE_CURRENT_SOURCE_DIR}
		${CMAKE_CURRENT_SOURCE_DIR}/wire.proto
	DEPENDS wire.proto
	VERBATIM)

packhouse_library(packhouse_wire . ${WIRE_PB}.c ${WIRE_PB}.h
	LINK packhouse_model PkgConfig::PROTOBUFC PkgConfig::SSL PkgConfig::CRYPTO)
