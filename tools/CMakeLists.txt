# Programs that write tracked pages (./dev gen).
add_executable(strom_gen_config gen_config.cc)
target_link_libraries(strom_gen_config PRIVATE strom_coordinator)
set_target_properties(strom_gen_config PROPERTIES EXCLUDE_FROM_ALL TRUE)
