# The second executable: build/<preset>/strom-lake. It links Arrow and Parquet, which the server never loads.
file(GLOB sources CONFIGURE_DEPENDS *.cc */*.cc)
pkg_check_modules(strom_pc_libedit REQUIRED IMPORTED_TARGET libedit)
list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
add_library(strom_lake_app STATIC ${sources})
strom_unity(strom_lake_app PCH cli)
target_link_libraries(strom_lake_app PUBLIC strom_cli strom_tier strom_scan strom_sql strom_ingest strom_registry
                      PkgConfig::strom_pc_libedit)

add_executable(strom-lake main.cc)
strom_unity(strom-lake LEVEL COLD PCH cli)
target_link_libraries(strom-lake PRIVATE ${STROM_DATA_PATH_LIBRARIES} strom_lake_app)
strom_link_by_level(strom-lake)
if(NOT STROM_SANITIZE)
  target_link_libraries(strom-lake PRIVATE PkgConfig::strom_pc_jemalloc)
endif()
set_target_properties(strom-lake PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}
                      INSTALL_RPATH "$ORIGIN/../lib/strom" BUILD_RPATH ${STROM_DUCKDB_DIR}/lib)
target_link_options(strom-lake PRIVATE -Wl,--disable-new-dtags)

# The pinned shared libraries are installed with the executable.
set(STROM_LAKE_LIBRARIES ${STROM_ARROW_LIBRARIES} ${STROM_DUCKDB_LIBRARY} ${STROM_RDKAFKA_LIBRARY})
install(TARGETS strom-lake COMPONENT lake)
install(FILES ${STROM_LAKE_LIBRARIES} DESTINATION lib/strom COMPONENT lake)
