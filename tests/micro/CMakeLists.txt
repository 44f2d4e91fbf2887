# Micro-benchmarks: README.md. With the server's allocator.
add_executable(strom_micro_bench access.cc inputs.cc log.cc main.cc messages.cc puts.cc rows.cc)
target_include_directories(strom_micro_bench PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(strom_micro_bench PRIVATE strom_client strom_kv strom_async_simulator strom_kv_simulator
                      benchmark::benchmark PkgConfig::strom_pc_jemalloc)
strom_link_by_level(strom_micro_bench)
