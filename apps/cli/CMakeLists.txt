# The commands that need only the client. Both executables link this library.
file(GLOB sources CONFIGURE_DEPENDS *.cc */*.cc)
list(FILTER sources EXCLUDE REGEX "_test\\.cc$")
add_library(strom_cli STATIC ${sources})
strom_unity(strom_cli LEVEL COLD PCH cli UNITS ingest DATA_UNITS output APART crash_report.cc OWN Arguments)
strom_pch_code(strom_cli cli)
target_include_directories(strom_cli PUBLIC ${PROJECT_SOURCE_DIR}/apps)
target_link_libraries(strom_cli PUBLIC strom_admin strom_client strom_load strom_process strom_objectstore strom_text strom_backup_copy CLI11::CLI11)
target_compile_definitions(strom_cli PUBLIC STROM_VERSION="${PROJECT_VERSION}")

# Every build looks up the commit. A new one compiles only this file.
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/commit.cc)
add_custom_target(strom_find_commit BYPRODUCTS ${commit_source} COMMENT "Looking up the commit" VERBATIM
                  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${commit_source} -P ${PROJECT_SOURCE_DIR}/cmake/commit.cmake)
add_library(strom_commit STATIC ${commit_source})
add_dependencies(strom_commit strom_find_commit)
target_link_libraries(strom_cli PRIVATE strom_commit)

# libbacktrace, which comes with GCC, names the functions in the stack trace of a crash.
file(GLOB gcc_directories /usr/lib/gcc/*/*)
find_library(BACKTRACE_LIBRARY backtrace HINTS ${gcc_directories})
find_path(BACKTRACE_INCLUDE_DIR backtrace.h HINTS ${gcc_directories} PATH_SUFFIXES include)
if(BACKTRACE_LIBRARY AND BACKTRACE_INCLUDE_DIR)
  target_link_libraries(strom_cli PRIVATE ${BACKTRACE_LIBRARY})
  set_source_files_properties(crash_report.cc PROPERTIES
                              COMPILE_DEFINITIONS "STROM_BACKTRACE_HEADER=\"${BACKTRACE_INCLUDE_DIR}/backtrace.h\"")
endif()
