strom_module(sql PCH lake DEPS base async process model format text fs rpc client admin pgwire serve lake columnar tier query
             LIBS Arrow::arrow_flight ${CMAKE_DL_LIBS} UNITS rewrite write)
target_include_directories(strom_sql SYSTEM PRIVATE ${STROM_DUCKDB_DIR}/include)
if(STROM_WITH_TESTS)
  target_include_directories(strom_sql_test SYSTEM PRIVATE ${STROM_DUCKDB_DIR}/include)
  set_target_properties(strom_sql_test PROPERTIES BUILD_RPATH ${STROM_DUCKDB_DIR}/lib)
endif()
