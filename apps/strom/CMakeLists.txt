# The binary: build/<preset>/strom. All but main() is a library, so that tests can link it.
file(GLOB sources CONFIGURE_DEPENDS *.cc */*.cc)
list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cc$")

# A header of the load generator defines `Arguments`, which the other commands each define for themselves.
set(bench ${sources})
list(FILTER bench INCLUDE REGEX "/bench/[^/]*$")
list(REMOVE_ITEM sources ${bench})
add_library(strom_app_bench STATIC ${bench})
strom_unity(strom_app_bench PCH cli OWN Run)
target_link_libraries(strom_app_bench PUBLIC strom_cli)

add_library(strom_app STATIC ${sources})
strom_unity(strom_app LEVEL COLD PCH cli UNITS "dump migrate" metadata OWN Arguments)
target_link_libraries(strom_app PUBLIC strom_app_bench strom_cli strom_doctor strom_server strom_http strom_pg strom_proxy)

add_executable(strom main.cc)
strom_unity(strom LEVEL COLD PCH cli)
set_target_properties(strom PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
# The archive bundles libraries in lib/strom. DT_RPATH, unlike DT_RUNPATH, also applies to their dependencies.
set_target_properties(strom PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/strom" BUILD_WITH_INSTALL_RPATH ON)
target_link_options(strom PRIVATE -Wl,--disable-new-dtags)
target_link_libraries(strom PRIVATE ${STROM_DATA_PATH_LIBRARIES} strom_log strom_kv strom_replica strom_app)
strom_link_by_level(strom)
if(NOT STROM_SANITIZE) # sanitizers need their own allocator
  target_link_libraries(strom PRIVATE PkgConfig::strom_pc_jemalloc)
endif()

if(STROM_WITH_TESTS)
  file(GLOB_RECURSE tests CONFIGURE_DEPENDS *_test.cc ../cli/*_test.cc)
  add_executable(strom_app_test ${tests})
  strom_test_code(strom_app_test)
  target_link_libraries(strom_app_test PRIVATE strom_app GTest::gmock GTest::gtest GTest::gtest_main)
  add_test(NAME app COMMAND strom_app_test)
endif()
