# find_package(strom) defines strom::client, the C++ client library.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 19)
  set(strom_FOUND FALSE)
  set(strom_NOT_FOUND_MESSAGE
      "Strom's client needs clang 19 or newer, because GCC 12 miscompiles its coroutines: pass -DCMAKE_CXX_COMPILER=clang++-19")
  return()
endif()

include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(Boost 1.81 CONFIG)
find_dependency(Protobuf)
find_dependency(OpenSSL 3.0)
find_dependency(spdlog)
find_dependency(fmt)
find_dependency(nlohmann_json)
find_dependency(prometheus-cpp COMPONENTS core)
find_dependency(PkgConfig)
pkg_check_modules(strom_pc_zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(strom_pc_lz4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(strom_pc_isal REQUIRED IMPORTED_TARGET libisal)

include(${CMAKE_CURRENT_LIST_DIR}/strom-targets.cmake)
