# Whole servers in one thread with virtual time, seeded faults, and clients that hold them to their promises.
file(GLOB sources CONFIGURE_DEPENDS *.cc diskless/*.cc pipelines/*.cc sources/*.cc stalls/*.cc transactions/*.cc)
add_executable(strom_sim_test ${sources})
strom_unity(strom_sim_test PCH tests UNITS diskless pipelines sources stalls transactions OWN kTable server_settings)
target_include_directories(strom_sim_test PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(strom_sim_test PRIVATE ${STROM_DATA_PATH_LIBRARIES} strom_server strom_client strom_lake strom_ingest
                      strom_async_simulator strom_kv_simulator strom_metastore_simulator strom_objectstore_testing
                      GTest::gmock GTest::gtest GTest::gtest_main)
strom_link_by_level(strom_sim_test)
# Two programs at once, since the seeds of clusters take more than half of the time: at full scale the better part of an hour.
add_test(NAME sim COMMAND strom_sim_test --gtest_filter=-ClusterSimulation.*)
add_test(NAME sim.cluster COMMAND strom_sim_test --gtest_filter=ClusterSimulation.*)
set_tests_properties(sim sim.cluster PROPERTIES TIMEOUT 3500)
