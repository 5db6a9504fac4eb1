# Each program gets an empty database of its own; with_postgres makes a server when there is none.
add_library(packhouse_db_harness STATIC harness.c keeper.c released.c ../../metadb/keeper/jobs/shared_queue.c
	../../metadb/keeper/jobs/totals.c)
target_compile_definitions(packhouse_db_harness PRIVATE RELEASED_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}/released")
target_link_libraries(packhouse_db_harness PUBLIC packhouse_metadb PkgConfig::CMOCKA)

# In its own PID namespace, the CPU time of a server counts as that of the test.
set(own_server ${PROJECT_SOURCE_DIR}/tests/runner/isolate ${CMAKE_CURRENT_SOURCE_DIR}/with_postgres --own)
file(GLOB files CONFIGURE_DEPENDS test_*.c)
foreach(file ${files})
	string(REGEX REPLACE ".*/test_(.*)\\.c" "\\1" name ${file})
	add_executable(test_db_${name} ${file})
	target_link_libraries(test_db_${name} PRIVATE packhouse_db_harness)
	set(server ${CMAKE_CURRENT_SOURCE_DIR}/with_postgres)
	if(name MATCHES "^(outage|connections)$") # these stop their server
		set(server ${own_server})
	endif()
	add_test(NAME db_${name} COMMAND ${server} $<TARGET_FILE:test_db_${name}>)
endforeach()
target_sources(test_db_connections PRIVATE tls_proxy.c)
target_sources(test_db_nodes PRIVATE ../../metadb/cli/commands.c ../../metadb/cli/nodes.c
	../../proto/json/nodes_text.c ../../proto/json/report_text.c)

add_test(NAME db_released COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/with_postgres
	env PACKHOUSE_TEST_METADB=$<TARGET_FILE:packhouse-metadb>
	${plain_pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_released.py)
add_test(NAME db_graph_walks COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/with_postgres
	env PACKHOUSE_TEST_METADB=$<TARGET_FILE:packhouse-metadb>
	${plain_pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_graph_walks.py)
add_test(NAME db_managed COMMAND ${own_server} /usr/bin/python3 -B
	${CMAKE_CURRENT_SOURCE_DIR}/test_managed.py $<TARGET_FILE:packhouse-metadb>)
add_test(NAME db_sql_check COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/with_postgres /usr/bin/python3 -B
	${CMAKE_CURRENT_SOURCE_DIR}/test_sql_check.py $<TARGET_FILE:packhouse-metadb>)
set_tests_properties(db_sql_check PROPERTIES SKIP_REGULAR_EXPRESSION "SKIPPED db_sql_check")
