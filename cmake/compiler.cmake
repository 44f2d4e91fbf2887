# Language level, warnings, sanitizers and caches, for every target.
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()

# GCC 12 destroys temporaries of coroutine calls twice (aggregates passed by value, inline lambdas with captures in
# `co_await f(...)`), which corrupts memory at run time without a word at compile time.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19)
  message(FATAL_ERROR
    "Strom is built with clang 19 or newer; found ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. GCC 12 miscompiles "
    "coroutines: it destroys temporaries of awaited calls twice. Use ./dev build, or pass -DCMAKE_CXX_COMPILER=clang++-19.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

option(STROM_QUICK_BUILD "Shorten the build with precompiled headers and less optimization off the data path" OFF)

# Clang spends much of its time on allocations and page faults, which jemalloc with huge pages reduces.
set(STROM_COMPILER_ENVIRONMENT)
find_library(STROM_COMPILER_ALLOCATOR libjemalloc.so.2)
if(STROM_COMPILER_ALLOCATOR)
  set(STROM_COMPILER_ENVIRONMENT LD_PRELOAD=${STROM_COMPILER_ALLOCATOR} MALLOC_CONF=thp:always)
endif()

find_program(STROM_CCACHE ccache)
if(STROM_CCACHE)
  # A clone in another folder hits the same cache: paths are taken relative to the source directory, and the working
  # directory is not part of the hash (debug information gets relative paths by -ffile-prefix-map). The depend mode saves
  # a run of the preprocessor on each miss. C++ cannot use it, because unity files contain absolute paths. The locale is
  # part of the hash, so it is fixed.
  set(_environment env -u LANG -u LC_ALL -u LC_MESSAGES LC_CTYPE=C.UTF-8)
  set(_ccache CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 ${STROM_CCACHE})
  set(CMAKE_C_COMPILER_LAUNCHER ${_environment} CCACHE_DEPEND=1 ${_ccache})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${_environment} ${STROM_COMPILER_ENVIRONMENT} "CCACHE_IGNOREOPTIONS=-Werror -w"
                                  CCACHE_PCH_EXTSUM=1 CCACHE_SLOPPINESS=pch_defines,time_macros ${_ccache})
endif()

add_compile_options(-Wall -Wextra -Wno-missing-field-initializers -Wno-gnu-statement-expression
                    -fno-omit-frame-pointer -fstack-protector-strong -ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|AMD64|amd64)$")
  set(STROM_X86_64 ON)
  add_compile_options(-msse4.2)
else()
  set(STROM_X86_64 OFF)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Debug")
  add_compile_options(-gline-tables-only)
endif()
add_link_options(-Wl,--gc-sections -Wl,-z,relro,-z,now)
find_program(STROM_MOLD mold)
if(STROM_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

# The libraries that requests pass through (cmake/module.cmake) then hold bitcode, which only this compiler can link. Archives get
# no symbol index: mold needs none, and the archiver may belong to an older LLVM that cannot read bitcode.
option(STROM_THIN_LTO "Optimize across modules at link time; requires mold" OFF)
if(STROM_THIN_LTO)
  if(NOT STROM_MOLD)
    message(FATAL_ERROR "STROM_THIN_LTO requires the mold linker. Install it, or pass -DSTROM_THIN_LTO=OFF.")
  endif()
  add_link_options(-flto=thin -Wl,-plugin-opt=cache-dir=${PROJECT_BINARY_DIR}/lto-cache)
  foreach(language C CXX)
    set(CMAKE_${language}_ARCHIVE_CREATE "<CMAKE_AR> qcS <TARGET> <LINK_FLAGS> <OBJECTS>")
    set(CMAKE_${language}_ARCHIVE_APPEND "<CMAKE_AR> qS <TARGET> <LINK_FLAGS> <OBJECTS>")
    set(CMAKE_${language}_ARCHIVE_FINISH "")
  endforeach()
endif()

set(STROM_SANITIZE "" CACHE STRING "address;undefined, thread, or nothing")
if(STROM_SANITIZE)
  string(REPLACE ";" "," _sanitizers "${STROM_SANITIZE}")
  add_compile_options(-fsanitize=${_sanitizers} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${_sanitizers})
endif()

# For tests/fuzz: counts what an input reaches, and looks at every index into a vector or span. The checks that are left out
# see nothing that the address sanitizer does not, and cost a tenth of the build.
option(STROM_FUZZ "build the fuzz targets" OFF)
if(STROM_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link -fno-sanitize=null,object-size,vptr -D_GLIBCXX_ASSERTIONS)
endif()
