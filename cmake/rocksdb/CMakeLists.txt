# RocksDB from its source, which tools/setup brings. Debian's library has its assertions on: puts of random keys take a
# quarter more processor time with it. The same in all presets; sanitizers look at Strom's code only.
set(ROCKSDB_SOURCE ${CMAKE_SOURCE_DIR}/build/rocksdb-7.8.3)
if(NOT EXISTS ${ROCKSDB_SOURCE}/CMakeLists.txt)
  message(FATAL_ERROR "The source of RocksDB is missing in ${ROCKSDB_SOURCE}: run ./dev setup")
endif()

# These are its options, whether it calls them option() or keeps them in the cache.
set(CMAKE_POLICY_DEFAULT_CMP0077 NEW)
set(CMAKE_POLICY_DEFAULT_CMP0126 NEW)
set(WITH_LZ4 ON)
set(WITH_SNAPPY ON)
set(WITH_ZSTD ON)
set(WITH_GFLAGS OFF)
set(WITH_LIBURING OFF)
set(WITH_TESTS OFF)
set(WITH_TOOLS OFF)
set(WITH_CORE_TOOLS OFF)
set(WITH_TRACE_TOOLS OFF)
set(WITH_BENCHMARK_TOOLS OFF)
set(ROCKSDB_BUILD_SHARED OFF)
set(PORTABLE ON)
set(FORCE_SSE42 ON)
set(USE_RTTI ON)
set(FAIL_ON_WARNINGS OFF)
set(BUILD_DATE "" CACHE STRING "the same in every build")

# The same flags everywhere, so that ccache has it after the first preset. It follows USE_RTTI in Debug and Release only.
set(CMAKE_CXX_FLAGS_DEBUG "${CMAKE_CXX_FLAGS_RELEASE}")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELEASE} -DROCKSDB_USE_RTTI")
set(CMAKE_CXX_STANDARD 17)
set(CMAKE_UNITY_BUILD ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 12)
set_directory_properties(PROPERTIES
  COMPILE_OPTIONS "-w;-O2;-DNDEBUG;-ffunction-sections;-fdata-sections;-ffile-prefix-map=${CMAKE_SOURCE_DIR}=." LINK_OPTIONS "")
add_subdirectory(${ROCKSDB_SOURCE} ${CMAKE_BINARY_DIR}/rocksdb EXCLUDE_FROM_ALL)
# It puts ccache before every compiler, also where ours has it already: then nothing is cached.
set_property(GLOBAL PROPERTY RULE_LAUNCH_COMPILE)
set_property(GLOBAL PROPERTY RULE_LAUNCH_LINK)
add_library(strom_rocksdb INTERFACE)
target_include_directories(strom_rocksdb SYSTEM INTERFACE ${ROCKSDB_SOURCE}/include)
target_link_libraries(strom_rocksdb INTERFACE rocksdb)
add_library(RocksDB::rocksdb ALIAS strom_rocksdb)
