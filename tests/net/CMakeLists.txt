# The storage network against real daemons: one ctest a case, named net_CASE.
add_executable(test_net test_net.c net.c connections.c copies.c fences.c files.c lazy_connect.c local.c map_change.c spares.c
	verifying.c encrypted.c idle.c key_rotation.c)
target_link_libraries(test_net PRIVATE packhouse_storage_client)
target_compile_definitions(test_net PRIVATE
	PACKHOUSE_STORAGE="$<TARGET_FILE:packhouse-storage>")
add_dependencies(test_net packhouse-storage)
if(NOT PACKHOUSE_SANITIZE) # a sanitizer retains freed memory, which exceeds this case's limit
	set(memory memory)
endif()
foreach(case round_trip kill_one stop_one stand_in stand_still another_answers slow_on_new_map
		silent_on_new_map stand_in_on_new_map late_chunk wrong_digest flipped_bit stale_epoch bit_flip no_quorum delete
		elsewhere ${memory} many_small cut_short foreign_keeper room fences files local first_use
		idle_links no_payload few_files settled_holds_no_bytes)
	add_test(NAME net_${case} COMMAND test_net ${case})
	set_tests_properties(net_${case} PROPERTIES TIMEOUT 900)
endforeach()

# The same with daemons that are on other machines, so that bytes come through their read ports.
foreach(case round_trip kill_one stop_one bit_flip cut_short)
	add_test(NAME net_remote_${case} COMMAND test_net ${case} remote)
	set_tests_properties(net_remote_${case} PROPERTIES TIMEOUT 900)
endforeach()

# Remote daemons with cluster keys: reads use TLS, and large writes use the write ports.
foreach(case round_trip cut_short flipped_bit tampering replay revoked_key fallback idle_links idle_failures
		key_rotation)
	add_test(NAME net_keyed_${case} COMMAND test_net ${case} keyed)
	set_tests_properties(net_keyed_${case} PROPERTIES TIMEOUT 900)
endforeach()

add_executable(test_links test_links.c connections.c)
target_link_libraries(test_links PRIVATE packhouse_storage_client)
add_test(NAME net_links COMMAND test_links)
set_tests_properties(net_links PROPERTIES TIMEOUT 900)

add_executable(test_listen test_listen.c ../unit/http_fake.c ../../gateway/net/listen.c)
target_link_libraries(test_listen PRIVATE packhouse_http PkgConfig::CMOCKA)
add_test(NAME net_listen COMMAND test_listen)
set_tests_properties(net_listen PROPERTIES TIMEOUT 900)

# Run by tests/cluster/test_bucket_client.py and tests/bucket/test_client_stores.py.
add_executable(bucket_driver bucket_driver.c)
target_link_libraries(bucket_driver PRIVATE packhouse_bucket)
