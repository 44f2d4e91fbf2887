# The binary: build/<preset>/strom. All but main() is a library, so that tests can link it.
file(GLOB sources CONFIGURE_DEPENDS *.cc */*.cc)
set(tests ${sources})
list(FILTER tests INCLUDE REGEX "_test\\.cc$")
list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cc$")

set(bench ${sources})
list(FILTER bench INCLUDE REGEX "/bench(/[^/]*|_command\\.cc)$")
list(REMOVE_ITEM sources ${bench})

add_library(strom_app STATIC ${sources})
strom_unity(strom_app APART http_port.cc json_value.cc local_cluster.cc table_info.cc OWN Arguments Kind kBytesAtOnce kPause)
target_include_directories(strom_app PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(strom_app PUBLIC strom_server strom_client CLI11::CLI11 nlohmann_json::nlohmann_json)
target_compile_definitions(strom_app PUBLIC STROM_VERSION="${PROJECT_VERSION}")

add_library(strom_app_bench STATIC ${bench})
strom_unity(strom_app_bench OWN Run)
target_link_libraries(strom_app_bench PUBLIC strom_app)

add_executable(strom main.cc)
set_target_properties(strom PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
target_link_libraries(strom PRIVATE strom_app strom_app_bench PkgConfig::strom_pc_jemalloc)

if(STROM_WITH_TESTS)
  add_executable(strom_app_test ${tests})
  strom_test_code(strom_app_test)
  target_link_libraries(strom_app_test PRIVATE strom_app GTest::gmock GTest::gtest GTest::gtest_main)
  add_test(NAME app COMMAND strom_app_test)
endif()
