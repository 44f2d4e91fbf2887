# Third-party libraries. Which directory may include which is fixed in docs/internals/architecture.md. Each is found here: what is
# missing stops the configuring, not the link.
include(pinned)
find_package(Threads REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED)
find_package(Protobuf REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(roaring REQUIRED)
find_package(spdlog REQUIRED)
find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CLI11 REQUIRED)
find_package(prometheus-cpp REQUIRED COMPONENTS core)
find_package(PkgConfig REQUIRED)
pkg_check_modules(strom_pc_zstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(strom_pc_lz4 REQUIRED IMPORTED_TARGET liblz4)
pkg_check_modules(strom_pc_isal REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(strom_pc_jemalloc REQUIRED IMPORTED_TARGET jemalloc)

# The preset `optimized` names the source that tools/fetch_rocksdb downloads; other builds use the distribution's library.
strom_source_option(STROM_ROCKSDB_SOURCE rocksdb "Source directory of RocksDB to build, instead of using an installed RocksDB")
if(NOT STROM_ROCKSDB_SOURCE)
  find_package(RocksDB CONFIG QUIET)
  set(STROM_ROCKSDB_SOURCE ${STROM_ROCKSDB_SOURCE_PINNED})
endif()
if(NOT RocksDB_FOUND)
  if(NOT EXISTS ${STROM_ROCKSDB_SOURCE}/CMakeLists.txt)
    message(FATAL_ERROR "RocksDB not found, neither installed nor as source in ${STROM_ROCKSDB_SOURCE}: install its "
                        "development package, set STROM_ROCKSDB_SOURCE to its source, or on Debian run tools/fetch_rocksdb")
  endif()
  add_subdirectory(${PROJECT_SOURCE_DIR}/cmake/rocksdb)
endif()

# ZooKeeper's client has no file for CMake or pkg-config. Its headers are where the compiler looks by itself.
find_file(ZOOKEEPER_HEADER zookeeper/zookeeper.h REQUIRED)
find_library(ZOOKEEPER_LIBRARY zookeeper_mt REQUIRED)
mark_as_advanced(ZOOKEEPER_HEADER ZOOKEEPER_LIBRARY)
add_library(ZooKeeper::client UNKNOWN IMPORTED)
set_target_properties(ZooKeeper::client PROPERTIES IMPORTED_LOCATION ${ZOOKEEPER_LIBRARY}
                      INTERFACE_COMPILE_DEFINITIONS THREADED)

# RE2 is linked statically, because its shared library has another name in each release of a distribution. Releases since
# 2023 need Abseil, which pkg-config then lists.
pkg_check_modules(strom_pc_re2 REQUIRED re2)
find_library(RE2_LIBRARY NAMES libre2.a re2 HINTS ${strom_pc_re2_LIBRARY_DIRS} REQUIRED)
mark_as_advanced(RE2_LIBRARY)
list(FILTER strom_pc_re2_LINK_LIBRARIES EXCLUDE REGEX "/libre2\\.")
add_library(RE2::static UNKNOWN IMPORTED)
set_target_properties(RE2::static PROPERTIES IMPORTED_LOCATION ${RE2_LIBRARY}
                      INTERFACE_INCLUDE_DIRECTORIES "${strom_pc_re2_INCLUDE_DIRS}"
                      INTERFACE_LINK_LIBRARIES "${strom_pc_re2_LINK_LIBRARIES}")

include(s3)
include(arrow)
include(duckdb)
include(rdkafka)

# The product builds without these, so the quickstart does not install them.
set(STROM_WITH_TESTS OFF)
if(STROM_TESTS)
  find_package(GTest CONFIG QUIET)
  find_package(benchmark CONFIG QUIET)
  if(TARGET GTest::gmock AND benchmark_FOUND)
    set(STROM_WITH_TESTS ON)
  else()
    message(STATUS "GoogleTest or Google Benchmark not found: building without tests")
  endif()
endif()
