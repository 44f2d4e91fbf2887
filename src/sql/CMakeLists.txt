strom_module(sql PCH lake DEPS base async process model format text fs rpc client admin pgwire serve lake columnar tier scan
             LIBS Arrow::arrow_flight ${CMAKE_DL_LIBS} UNITS postgres rewrite write COLD_UNITS pg_catalog)
target_include_directories(strom_sql SYSTEM PRIVATE ${STROM_DUCKDB_DIR}/include)
if(STROM_WITH_TESTS)
  target_include_directories(strom_sql_test SYSTEM PRIVATE ${STROM_DUCKDB_DIR}/include)
  set_target_properties(strom_sql_test PROPERTIES BUILD_RPATH ${STROM_DUCKDB_DIR}/lib)
endif()

# The SQL files of PostgreSQL's catalog become one string literal.
set(strom_pg_definitions "")
foreach(file IN ITEMS pg_catalog/pg_catalog.sql pg_catalog/empty_relations.sql)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(READ ${file} text)
  string(APPEND strom_pg_definitions "${text}")
endforeach()
file(CONFIGURE OUTPUT pg_catalog/definitions.inc CONTENT "R\"sql(@strom_pg_definitions@)sql\"\n" @ONLY)
