# Turns the web UI's sentences, which searches of the audit log match, into C arrays: cmake -DOUT=FILE -DDIR=DIR -P embed.cmake
include(${CMAKE_CURRENT_LIST_DIR}/../../../deploy/packaging/cmake/embed.cmake)
foreach(language en zh)
	embed_file(code audit_texts_${language} "${DIR}/../../web/text/audit.${language}.json")
endforeach()
file(WRITE "${OUT}" "${code}")
