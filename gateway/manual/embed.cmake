# Converts and embeds the manual: cmake -DCOMPILER=COMMAND -DDIR=DIR -DOUT=DIRECTORY -P embed.cmake
cmake_minimum_required(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/../web/asset_table.cmake)

set(work "${OUT}/files")
file(REMOVE_RECURSE "${work}")
file(COPY "${DIR}/" DESTINATION "${work}" NO_SOURCE_PERMISSIONS FILES_MATCHING PATTERN *.png) # and the directories
file(GLOB_RECURSE pages RELATIVE "${DIR}" "${DIR}/*.md")
execute_process(COMMAND ${COMPILER} "${work}" ${pages} WORKING_DIRECTORY "${DIR}" COMMAND_ERROR_IS_FATAL ANY)
file(COPY_FILE "${work}/operations.c" "${OUT}/operations.c" ONLY_IF_DIFFERENT)
file(GLOB_RECURSE names RELATIVE "${work}" "${work}/*.json" "${work}/*.png")
write_asset_table("${OUT}/assets.c" manual "${work}" ${names})
