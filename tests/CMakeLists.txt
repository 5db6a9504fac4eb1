# Registers the tests with CTest. Each has the label of its suite; tests/README.md describes the suites.
foreach(directory bench db fuzz interpose net scale unit)
	add_subdirectory(${directory})
	set_property(DIRECTORY ${directory} PROPERTY LABELS ${directory})
endforeach()

set(runner ${CMAKE_CURRENT_SOURCE_DIR}/runner)

# add_suite_test(SUITE NAME COST COMMAND…): tests with a higher COST start first
function(add_suite_test suite name cost)
	add_test(NAME ${suite}_${name} COMMAND ${ARGN})
	set_tests_properties(${suite}_${name} PROPERTIES
		LABELS ${suite} COST ${cost} TIMEOUT 3600 FIXTURES_REQUIRED ${suite})
endfunction()

# add_pytest_suite(SUITE): one test for each file of the directory. Files with SHARES_CLUSTER run in groups, each on one
# cluster, unless they also have TAKES_LONG.
function(add_pytest_suite suite)
	set(pytest ${runner}/pytest --build-dir=${PROJECT_BINARY_DIR})
	file(GLOB files CONFIGURE_DEPENDS ${suite}/test_*.py)
	set(shared "")
	foreach(file ${files})
		file(STRINGS ${file} marks REGEX "^(SHARES_CLUSTER|TAKES_LONG) = True")
		string(REGEX REPLACE ".*/test_(.*)\\.py" "\\1" name ${file})
		if(marks MATCHES TAKES_LONG)
			add_suite_test(${suite} ${name} 200 ${pytest} ${file})
		elseif(marks MATCHES SHARES_CLUSTER)
			list(APPEND shared ${file})
		else()
			add_suite_test(${suite} ${name} 50 ${pytest} ${file})
		endif()
	endforeach()

	list(LENGTH shared count)
	math(EXPR groups "(${count} + 15) / 16")
	set(group 0)
	foreach(file ${shared})
		math(EXPR group "${group} % ${groups} + 1")
		list(APPEND group_${group} ${file})
	endforeach()
	foreach(group RANGE ${groups})
		if(group_${group})
			add_suite_test(${suite} shared_${group} 100 ${pytest} ${group_${group}})
		endif()
	endforeach()
endfunction()

add_pytest_suite(cluster)
add_pytest_suite(bucket)
add_pytest_suite(clients)
add_pytest_suite(trust)
if(TEST clients_web)
	set_tests_properties(clients_web PROPERTIES COST 400) # the longest elapsed time
endif()
set_tests_properties(cluster_backup_verify cluster_hosts cluster_import cluster_import_limits cluster_import_rule
	cluster_membership cluster_mixed_versions cluster_rules_peers clients_large_layer
	PROPERTIES LABELS extended FIXTURES_REQUIRED cluster COST 250)
if(PACKHOUSE_FAILPOINTS)
	add_pytest_suite(faults)
endif()
add_suite_test(lint all 100 /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/lint/run.py)
if(PACKHOUSE_BUILD MATCHES "^(dev|asan)$" AND CMAKE_C_COMPILER_ID STREQUAL Clang)
	add_suite_test(unit clang_tidy 100 ${runner}/tidy ${PACKHOUSE_BUILD})
endif()
add_suite_test(chart render 100
	/usr/bin/python3 -B -m pytest --noconftest -p no:cacheprovider -q -rsfE ${CMAKE_CURRENT_SOURCE_DIR}/chart)

foreach(suite bucket cluster clients chart trust)
	add_test(NAME ${suite}_tools COMMAND ${runner}/get_tools ${suite})
	set_tests_properties(${suite}_tools PROPERTIES FIXTURES_SETUP ${suite})
endforeach()
