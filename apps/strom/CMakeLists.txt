# The binary: build/<preset>/strom. All but main() is a library, so that tests can link it.
file(GLOB sources CONFIGURE_DEPENDS *.cc */*.cc)
set(tests ${sources})
list(FILTER tests INCLUDE REGEX "_test\\.cc$")
list(FILTER sources EXCLUDE REGEX "(_test|/main)\\.cc$")

set(bench ${sources})
list(FILTER bench INCLUDE REGEX "/bench(/[^/]*|_command\\.cc)$")
set(migrate ${sources})
list(FILTER migrate INCLUDE REGEX "/migrate(/[^/]*|_command\\.cc)$")
list(REMOVE_ITEM sources ${bench} ${migrate})

# Compiled together, so that a change of file input rebuilds only these.
set(load ${sources})
list(FILTER load INCLUDE REGEX "/load/[^/]*$")
list(REMOVE_ITEM sources ${load})
add_library(strom_app_load OBJECT ${load})
strom_unity(strom_app_load)
target_include_directories(strom_app_load PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(strom_app_load PRIVATE strom_client CLI11::CLI11 nlohmann_json::nlohmann_json)

# Likewise for logins, TLS and the proxy.
set(login local_security.cc login.cc password_cache.cc password_input.cc profile_file.cc profiles.cc proxy_command.cc)
list(TRANSFORM login PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
list(REMOVE_ITEM sources ${login})
add_library(strom_app_login OBJECT ${login})
strom_unity(strom_app_login)
target_link_libraries(strom_app_login PRIVATE strom_server strom_client strom_proxy CLI11::CLI11)

add_library(strom_app STATIC ${sources} $<TARGET_OBJECTS:strom_app_load> $<TARGET_OBJECTS:strom_app_login>)
strom_unity(strom_app APART json_value.cc local_cluster.cc report.cc table_info.cc OWN Arguments Kind kBytesAtOnce kPause)
target_include_directories(strom_app PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(strom_app PUBLIC strom_server strom_client strom_http strom_proxy CLI11::CLI11 nlohmann_json::nlohmann_json)
target_compile_definitions(strom_app PUBLIC STROM_VERSION="${PROJECT_VERSION}")

# libbacktrace, which comes with GCC, names the functions in the stack trace of a crash.
file(GLOB gcc_directories /usr/lib/gcc/*/*)
find_library(BACKTRACE_LIBRARY backtrace HINTS ${gcc_directories})
find_path(BACKTRACE_INCLUDE_DIR backtrace.h HINTS ${gcc_directories} PATH_SUFFIXES include)
if(BACKTRACE_LIBRARY AND BACKTRACE_INCLUDE_DIR)
  target_link_libraries(strom_app PRIVATE ${BACKTRACE_LIBRARY})
  set_source_files_properties(crash_report.cc PROPERTIES
                              COMPILE_DEFINITIONS "STROM_BACKTRACE_HEADER=\"${BACKTRACE_INCLUDE_DIR}/backtrace.h\"")
endif()

add_library(strom_app_bench STATIC ${bench})
strom_unity(strom_app_bench OWN Run)
target_link_libraries(strom_app_bench PUBLIC strom_app)

add_library(strom_app_migrate STATIC ${migrate})
strom_unity(strom_app_migrate)
target_link_libraries(strom_app_migrate PUBLIC strom_app)

add_executable(strom main.cc)
set_target_properties(strom PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
# The archive bundles libraries in lib/strom. DT_RPATH, unlike DT_RUNPATH, also applies to their dependencies.
set_target_properties(strom PROPERTIES INSTALL_RPATH "$ORIGIN/../lib/strom" BUILD_WITH_INSTALL_RPATH ON)
target_link_options(strom PRIVATE -Wl,--disable-new-dtags)
target_link_libraries(strom PRIVATE strom_app strom_app_bench strom_app_migrate)
if(NOT STROM_SANITIZE) # sanitizers need their own allocator
  target_link_libraries(strom PRIVATE PkgConfig::strom_pc_jemalloc)
endif()

if(STROM_WITH_TESTS)
  add_executable(strom_app_test ${tests})
  strom_test_code(strom_app_test)
  target_link_libraries(strom_app_test PRIVATE strom_app GTest::gmock GTest::gtest GTest::gtest_main)
  add_test(NAME app COMMAND strom_app_test)
endif()
