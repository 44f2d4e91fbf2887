# Precompiled headers, which only STROM_QUICK_BUILD uses. Decision 37 explains how clones still share ccache's objects.

# Sets RESULT to the compiler options that load the precompiled header NAME. pch/precompile validates the inputs by their
# contents. Clang's own validation would require a second set of headers for -O0.
function(strom_pch_options result name)
  set(${result} -Xclang -fno-validate-pch -include-pch ${PROJECT_BINARY_DIR}/pch/${name}.pch PARENT_SCOPE)
endfunction()

# strom_pch(NAME [EXTENDS name] [CODEGEN level] [OPTIONS option...]): precompiles cmake/pch/NAME.h. With CODEGEN, its inline
# functions and template instances are compiled once at that optimization level, and strom_pch_code adds them to a library.
function(strom_pch name)
  cmake_parse_arguments(arg "" "EXTENDS;CODEGEN" "OPTIONS" ${ARGN})
  if(NOT STROM_QUICK_BUILD)
    return()
  endif()
  set(pch ${PROJECT_BINARY_DIR}/pch/${name}.pch)
  set(header ${PROJECT_SOURCE_DIR}/cmake/pch/${name}.h)
  set(script ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/pch/precompile)
  string(TOUPPER ${CMAKE_BUILD_TYPE} type)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  get_directory_property(options COMPILE_OPTIONS)
  set(compiler ${CMAKE_CXX_COMPILER} ${flags} ${options} ${CMAKE_CXX23_EXTENSION_COMPILE_OPTION})
  # Upgraded packages bring files with old timestamps, so the package database stands in for them.
  file(GLOB inputs /var/lib/dpkg/status)
  set(outputs ${pch})
  if(arg_EXTENDS)
    strom_pch_options(parent ${arg_EXTENDS})
    list(APPEND arg_OPTIONS ${parent})
    list(APPEND inputs ${PROJECT_BINARY_DIR}/pch/${arg_EXTENDS}.pch)
  endif()
  if(arg_CODEGEN)
    list(APPEND arg_OPTIONS -fpch-codegen)
    list(APPEND outputs ${pch}.o)
    add_custom_command(OUTPUT ${pch}.o DEPENDS ${pch} COMMENT "Compiling the code of ${name}.h" VERBATIM
                       COMMAND env ${STROM_COMPILER_ENVIRONMENT} ${compiler} ${arg_CODEGEN} -ffunction-sections -fdata-sections
                               -Xclang -fno-validate-pch -Qunused-arguments -c ${pch} -o ${pch}.o
                       # An unused inline function of libstdc++ 12 calls this one, which its shared library does not export.
                       # Users of the client could otherwise link only with --gc-sections.
                       COMMAND objcopy --weaken-symbol=_ZNSt10filesystem7__cxx114path5_List4typeENS1_5_TypeE ${pch}.o)
  endif()
  add_custom_command(OUTPUT ${pch} BYPRODUCTS ${pch}.sum DEPENDS ${header} ${script} ${inputs} DEPFILE ${pch}.d
                     COMMAND env ${STROM_COMPILER_ENVIRONMENT} ${script} ${PROJECT_SOURCE_DIR} ${pch} ${compiler} ${arg_OPTIONS}
                             -I${PROJECT_SOURCE_DIR}/src -I${PROJECT_BINARY_DIR}/src -fpch-instantiate-templates
                             -Xclang -fno-pch-timestamp -x c++-header ${header}
                     COMMENT "Precompiling ${name}.h" VERBATIM)
  add_custom_target(strom_pch_${name} DEPENDS ${outputs})
endfunction()

function(strom_pch_code target name)
  if(STROM_QUICK_BUILD)
    target_sources(${target} PRIVATE ${PROJECT_BINARY_DIR}/pch/${name}.pch.o)
    set_property(TARGET ${target} PROPERTY STROM_PCH_OBJECTS ${PROJECT_BINARY_DIR}/pch/${name}.pch.o)
  endif()
endfunction()

# strom_use_pch(NAME SOURCE...): compiles these source files with the precompiled header.
function(strom_use_pch name)
  strom_pch_options(options ${name})
  set_property(SOURCE ${ARGN} APPEND PROPERTY COMPILE_OPTIONS ${options})
  set_property(SOURCE ${ARGN} APPEND PROPERTY OBJECT_DEPENDS ${PROJECT_BINARY_DIR}/pch/${name}.pch)
endfunction()
