# Fuzz targets: README.md. The preset `fuzz` links them with libFuzzer, and strom_fuzz_test replays their seeds without it.
if(NOT STROM_WITH_LAKE)
  return()
endif()

file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cc$")
add_library(strom_fuzz_targets STATIC ${sources} ../golden/fixtures.cc)
strom_test_code(strom_fuzz_targets APART documents.cc puts.cc)
target_include_directories(strom_fuzz_targets PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(strom_fuzz_targets PUBLIC strom_app strom_lake_app strom_iceberg strom_paimon strom_async_simulator
                      strom_base_testing)

add_executable(strom_fuzz_test seeds_test.cc)
strom_test_code(strom_fuzz_test)
target_link_libraries(strom_fuzz_test PRIVATE strom_fuzz_targets GTest::gmock GTest::gtest_main)
add_test(NAME fuzz COMMAND strom_fuzz_test)

if(STROM_FUZZ)
  add_executable(strom_fuzz main.cc)
  target_link_libraries(strom_fuzz PRIVATE strom_fuzz_targets)
  target_link_options(strom_fuzz PRIVATE -fsanitize=fuzzer)
  # Optimizing these quadruples the inputs per second. Optimizing the rest, mostly JSON, would gain little.
  foreach(target IN ITEMS strom_format strom_log strom_kv strom_text strom_fuzz_targets)
    target_compile_options(${target} PRIVATE -O1)
  endforeach()
endif()
