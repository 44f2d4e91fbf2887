# RocksDB, built from the source that tools/fetch_rocksdb downloads. Debian's library has assertions enabled, which makes
# random puts a quarter more expensive. Sanitizers cover Strom's code only.
set(ROCKSDB_SOURCE ${STROM_ROCKSDB_SOURCE})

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
set(FORCE_SSE42 ${STROM_X86_64})
set(USE_RTTI ON)
set(FAIL_ON_WARNINGS OFF)
set(BUILD_DATE "" CACHE STRING "the same in every build")

# The same flags everywhere, so that ccache has it after the first preset. It follows USE_RTTI in Debug and Release only.
set(CMAKE_CXX_FLAGS_DEBUG "${CMAKE_CXX_FLAGS_RELEASE}")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELEASE} -DROCKSDB_USE_RTTI")
set(CMAKE_CXX_STANDARD 17)
set_directory_properties(PROPERTIES
  COMPILE_OPTIONS "-w;-O2;-DNDEBUG;-fstack-protector-strong;-ffunction-sections;-fdata-sections;-ffile-prefix-map=${PROJECT_SOURCE_DIR}=." LINK_OPTIONS "")
add_subdirectory(${ROCKSDB_SOURCE} ${PROJECT_BINARY_DIR}/rocksdb EXCLUDE_FROM_ALL)
# It puts ccache before every compiler, also where ours has it already: then nothing is cached.
set_property(GLOBAL PROPERTY RULE_LAUNCH_COMPILE)
set_property(GLOBAL PROPERTY RULE_LAUNCH_LINK)

# Its tools, C bindings, transactions and most utilities are never linked, so they are not compiled.
get_target_property(sources rocksdb SOURCES)
set(optional ${sources})
set(needed cassandra checkpoint compaction_filters counted_fs env_timed merge_operators object_registry
           table_properties_collectors trace transactions/snapshot_checker ttl wal_filter write_batch_with_index)
list(JOIN needed "|" needed)
list(FILTER optional INCLUDE REGEX "^utilities/(${needed})|^env/(env_chroot|fs_remap)")
list(FILTER sources EXCLUDE REGEX
     "^(tools|utilities)/|^test_util/(testutil|transaction_test_util)|^db/(c|repair|experimental)\\.cc|^table/sst_file_dumper|^env/(env_chroot|fs_remap)")
set_target_properties(rocksdb PROPERTIES SOURCES "${sources};${optional}" UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 32)
# Some of its headers use <cstdint> without including it, which fails since libstdc++ 13.
target_compile_options(rocksdb PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:--include=cstdint>")

add_library(strom_rocksdb INTERFACE)
target_include_directories(strom_rocksdb SYSTEM INTERFACE ${ROCKSDB_SOURCE}/include)
target_link_libraries(strom_rocksdb INTERFACE rocksdb)
add_library(RocksDB::rocksdb ALIAS strom_rocksdb)
