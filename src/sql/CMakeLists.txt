strom_module(sql PCH lake DEPS base async process model format text fs rpc client lake columnar tier query LIBS Arrow::arrow_flight ${CMAKE_DL_LIBS}
             UNITS rewrite write)
target_include_directories(strom_sql SYSTEM PRIVATE ${STROM_DUCKDB_DIR}/include)
