# Turns the web UI's texts that chat messages use into C arrays: cmake -DOUT=FILE -DDIR=DIR -P embed.cmake
include(${CMAKE_CURRENT_LIST_DIR}/../../../deploy/packaging/cmake/embed.cmake)
foreach(name audit.en audit.zh problem_text.zh)
	string(REPLACE . _ symbol ui_${name})
	embed_file(code ${symbol} "${DIR}/../../../gateway/web/text/${name}.json")
endforeach()
file(WRITE "${OUT}" "${code}")
