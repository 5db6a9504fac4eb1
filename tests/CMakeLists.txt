# Registers the tests with CTest. Each has the label of its suite; tests/README.md describes the suites.
set(plain_pytest # for tests without clusters
	/usr/bin/python3 -B -m pytest --noconftest -p no:cacheprovider -o markers=large --maxfail=2 -q -rsfE --durations=5)
foreach(directory bench db fuzz interpose net scale unit)
	add_subdirectory(${directory})
	set_property(DIRECTORY ${directory} PROPERTY LABELS ${directory})
endforeach()

set(runner ${CMAKE_CURRENT_SOURCE_DIR}/runner)

# add_suite_test(SUITE NAME COMMAND…)
function(add_suite_test suite name)
	add_test(NAME ${suite}_${name} COMMAND ${ARGN})
	set_tests_properties(${suite}_${name} PROPERTIES LABELS ${suite} TIMEOUT 3600 FIXTURES_REQUIRED ${suite})
endfunction()

# add_pytest_suite(SUITE): one test for each file of the directory.
function(add_pytest_suite suite)
	file(GLOB files CONFIGURE_DEPENDS ${suite}/test_*.py)
	foreach(file ${files})
		string(REGEX REPLACE ".*/test_(.*)\\.py" "\\1" name ${file})
		add_suite_test(${suite} ${name} ${runner}/pytest --build-dir=${PROJECT_BINARY_DIR} ${file})
	endforeach()
endfunction()

add_pytest_suite(cluster)
add_pytest_suite(bucket)
add_pytest_suite(clients)
add_pytest_suite(power)
add_pytest_suite(trust)
set_tests_properties(cluster_backup_verify cluster_hosts cluster_import cluster_import_limits cluster_import_rule
	cluster_membership cluster_mixed_versions cluster_rules_peers clients_large_layer
	PROPERTIES LABELS extended FIXTURES_REQUIRED cluster)
if(PACKHOUSE_FAILPOINTS)
	add_pytest_suite(faults)
endif()
add_suite_test(lint all /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/lint/run.py)
if(PACKHOUSE_BUILD MATCHES "^(dev|asan)$" AND CMAKE_C_COMPILER_ID STREQUAL Clang)
	add_suite_test(unit clang_tidy /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/lint/tidy.py ${PACKHOUSE_BUILD})
endif()
add_suite_test(chart render ${plain_pytest} ${CMAKE_CURRENT_SOURCE_DIR}/chart)

foreach(suite bucket cluster clients chart power trust)
	add_test(NAME ${suite}_tools COMMAND ${runner}/get_tools ${suite})
	set_tests_properties(${suite}_tools PROPERTIES FIXTURES_SETUP ${suite})
endforeach()
