# The optimization levels of STROM_QUICK_BUILD. Rows pass through DATA code. COLD code runs once per command or administrative
# request. All other code is CONTROL.
set(STROM_LEVEL_DATA -O3)
set(STROM_LEVEL_CONTROL -O1 -mllvm -inline-threshold=10 -mllvm -inlinehint-threshold=10 -mllvm -fast-isel)
set(STROM_LEVEL_COLD -O0)

# strom_unity(TARGET [LEVEL level] [PCH name] [UNITS "dir..."...] [DATA_UNITS ...] [COLD_UNITS ...] [APART file...]
# [CONTROL_FILES prefix...] [COLD_FILES prefix...] [OWN name...]): compiles the target as one translation unit, which parses
# the headers and instantiates their templates once. The preset `debug` compiles each file alone, for clang-tidy.
#
# Each argument of UNITS names subdirectories, or test files without `_test.cc`, that form a unit of their own.
# File-local names must be unique in a unit. OWN lists names that several files define for themselves and that no header
# uses; APART lists files that are compiled alone.
#
# STROM_QUICK_BUILD compiles the target at LEVEL (CONTROL) with the precompiled header PCH (core). DATA_UNITS and COLD_UNITS
# are UNITS with another level. The files whose relative paths begin with one of CONTROL_FILES or COLD_FILES leave their units,
# and form one of that level.
function(strom_unity target)
  cmake_parse_arguments(arg "" "LEVEL;PCH" "UNITS;DATA_UNITS;COLD_UNITS;CONTROL_FILES;COLD_FILES;APART;OWN" LEVEL CONTROL PCH core ${ARGN})
  if(CMAKE_BUILD_TYPE STREQUAL "Debug")
    return()
  endif()
  set(prologue "#define STROM_JOIN_(a, b) a##b\n#define STROM_JOIN(a, b) STROM_JOIN_(a, b)")
  foreach(name IN LISTS arg_OWN)
    string(APPEND prologue "\n#define ${name} STROM_JOIN(${name}_, STROM_FILE)")
  endforeach()
  set_target_properties(${target} PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP UNITY_BUILD_UNIQUE_ID STROM_FILE
                        UNITY_BUILD_CODE_BEFORE_INCLUDE "${prologue}")
  set_source_files_properties(${arg_APART} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  get_target_property(sources ${target} SOURCES)
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP rest)
  foreach(unit IN LISTS arg_UNITS arg_DATA_UNITS arg_COLD_UNITS ITEMS rest)
    string(REPLACE " " "|" names "${unit}")
    string(REPLACE " " "_" group "${unit}")
    set(members ${sources})
    list(FILTER members INCLUDE REGEX "/(${names})(/[^/]*|_test\\.cc)$")
    set_source_files_properties(${members} PROPERTIES UNITY_GROUP ${group})
    set(level ${arg_LEVEL})
    if(unit IN_LIST arg_DATA_UNITS)
      set(level DATA)
    elseif(unit IN_LIST arg_COLD_UNITS)
      set(level COLD)
    endif()
    # An option on a member would take it out of the unit, so it is set on the file that CMake generates.
    strom_quick_unit(${target} ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${group}_cxx.cxx ${level} ${arg_PCH})
  endforeach()
  foreach(level IN ITEMS CONTROL COLD)
    if(STROM_QUICK_BUILD AND arg_${level}_FILES)
      strom_split_unit(${target} ${level} ${arg_PCH} ${arg_${level}_FILES})
    endif()
  endforeach()
  foreach(file IN LISTS arg_APART)
    strom_quick_unit(${target} ${file} ${arg_LEVEL} ${arg_PCH})
  endforeach()
  if(STROM_THIN_LTO AND target MATCHES "^strom_(base|async|auth|format|rpc|log|kv|replica|server)$")
    target_compile_options(${target} PRIVATE -flto=thin)
  endif()
endfunction()

# Moves the target's files that begin with one of the further arguments into a unit of this level.
function(strom_split_unit target level pch)
  string(TOLOWER ${level} group)
  foreach(prefix IN LISTS ARGN)
    file(GLOB members ${prefix}*.cc)
    if(NOT members)
      message(FATAL_ERROR "no file of ${target} begins with ${prefix}; correct its ${level}_FILES")
    endif()
    set_source_files_properties(${members} PROPERTIES UNITY_GROUP ${group})
  endforeach()
  strom_quick_unit(${target} ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${group}_cxx.cxx ${level} ${pch})
endfunction()

# Gives one translation unit its level and precompiled header, and records its object file for strom_link_by_level.
function(strom_quick_unit target source level pch)
  if(STROM_QUICK_BUILD)
    set_property(SOURCE ${source} APPEND PROPERTY COMPILE_OPTIONS ${STROM_LEVEL_${level}})
    strom_use_pch(${pch} ${source})
    cmake_path(GET source FILENAME name)
    set_property(TARGET ${target} APPEND PROPERTY STROM_${level}_OBJECTS "$<FILTER:$<TARGET_OBJECTS:${target}>,INCLUDE,/${name}>")
  endif()
endfunction()

# Executables link these first: of an inline function the linker keeps the first copy, which should be a fully optimized one.
set(STROM_DATA_PATH_LIBRARIES strom_base strom_async strom_format strom_rpc)

# strom_link_by_level(EXECUTABLE): does the same for STROM_QUICK_BUILD, in which one library has units of several levels. It
# puts the optimized objects of all libraries that the executable links before its other inputs.
function(strom_link_by_level executable)
  if(NOT STROM_QUICK_BUILD)
    return()
  endif()
  set(libraries)
  get_target_property(pending ${executable} LINK_LIBRARIES)
  while(pending)
    list(POP_FRONT pending library)
    if(library MATCHES "^strom_" AND NOT library IN_LIST libraries)
      list(APPEND libraries ${library})
      get_property(dependencies TARGET ${library} PROPERTY LINK_LIBRARIES)
      list(APPEND pending ${dependencies})
    endif()
  endwhile()
  foreach(level IN ITEMS DATA PCH CONTROL)
    foreach(library IN LISTS libraries)
      get_property(objects TARGET ${library} PROPERTY STROM_${level}_OBJECTS)
      target_link_options(${executable} PRIVATE ${objects})
    endforeach()
  endforeach()
endfunction()

# strom_test_code(TARGET ...): test code is compiled without optimization. The arguments go to strom_unity. The library under
# test keeps its flags.
function(strom_test_code target)
  target_compile_options(${target} PRIVATE -O0)
  strom_unity(${target} LEVEL COLD PCH tests ${ARGN})
endfunction()

# strom_module(NAME DEPS module... LIBS target...): library strom_NAME from *.cc, and strom_NAME_test from *_test.cc.
# Test support shared between modules is in *_testing.{h,cc} and in the files named by SIMULATOR: it goes into
# strom_NAME_testing, which only tests link. TEST_UNITS are the UNITS of the tests. The other options go to strom_unity.
function(strom_module name)
  set(unity_options LEVEL PCH UNITS DATA_UNITS COLD_UNITS CONTROL_FILES COLD_FILES APART OWN)
  cmake_parse_arguments(arg "" "" "DEPS;LIBS;SIMULATOR;TEST_UNITS;${unity_options}" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/*/*.cc)
  set(tests ${sources})
  set(testing ${sources})
  list(TRANSFORM arg_SIMULATOR PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(REMOVE_ITEM sources ${arg_SIMULATOR} "")
  list(FILTER sources EXCLUDE REGEX "(_test|_testing)\\.cc$")
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER testing INCLUDE REGEX "_testing\\.cc$")
  list(TRANSFORM arg_DEPS PREPEND strom_)

  add_library(strom_${name} STATIC ${sources})
  set(unity)
  foreach(option IN LISTS unity_options)
    if(arg_${option})
      list(APPEND unity ${option} ${arg_${option}})
    endif()
  endforeach()
  strom_unity(strom_${name} ${unity})
  target_include_directories(strom_${name} PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src>
                             $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/src> $<INSTALL_INTERFACE:include/strom>)
  target_link_libraries(strom_${name} PUBLIC ${arg_DEPS} ${arg_LIBS})
  if(NOT STROM_WITH_TESTS)
    return()
  endif()

  if(arg_SIMULATOR)
    add_library(strom_${name}_simulator STATIC ${arg_SIMULATOR})
    strom_unity(strom_${name}_simulator LEVEL DATA)
    target_link_libraries(strom_${name}_simulator PUBLIC strom_${name})
  endif()
  set(support)
  foreach(module IN LISTS arg_DEPS ITEMS strom_${name})
    list(APPEND support $<TARGET_NAME_IF_EXISTS:${module}_simulator>)
    if(TARGET ${module}_testing)
      list(APPEND support ${module}_testing)
    endif()
  endforeach()
  if(testing)
    add_library(strom_${name}_testing STATIC ${testing})
    strom_test_code(strom_${name}_testing)
    target_link_libraries(strom_${name}_testing PUBLIC strom_${name} ${support} GTest::gtest)
    list(APPEND support strom_${name}_testing)
  endif()
  if(tests)
    add_executable(strom_${name}_test ${tests})
    strom_test_code(strom_${name}_test UNITS ${arg_TEST_UNITS})
    target_link_libraries(strom_${name}_test PRIVATE strom_${name} ${support} GTest::gmock GTest::gtest GTest::gtest_main)
    add_test(NAME ${name} COMMAND strom_${name}_test)
  endif()

  strom_header_check(${name})
endfunction()
