# Bytes written by the published Java classes: parsed, compared with the values that were written, written back equal.
add_executable(strom_golden_test fixtures.cc rows_test.cc keys_test.cc log_batches_test.cc kv_batches_test.cc json_test.cc
                                 predicates_test.cc kv_state_test.cc)
strom_test_code(strom_golden_test)
target_include_directories(strom_golden_test PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(strom_golden_test PRIVATE strom_server strom_client strom_kv strom_format strom_model strom_base_testing nlohmann_json::nlohmann_json GTest::gmock GTest::gtest
                                                GTest::gtest_main)
add_test(NAME golden COMMAND strom_golden_test)
