# DuckDB's C header and shared library, from the directory that tools/fetch_duckdb fills. strom-lake loads the library at run
# time, so nothing links it.
set(STROM_DUCKDB_DIR ${PROJECT_SOURCE_DIR}/build/duckdb CACHE PATH "Directory with include/ and lib/ of DuckDB ${STROM_DUCKDB_VERSION}")
set(STROM_DUCKDB_LIBRARY ${STROM_DUCKDB_DIR}/lib/libduckdb.so)
if(STROM_WITH_LAKE AND NOT EXISTS ${STROM_DUCKDB_DIR}/include/duckdb_v2.h)
  message(FATAL_ERROR "DuckDB not found in ${STROM_DUCKDB_DIR} (STROM_DUCKDB_DIR), which strom-lake needs: run tools/fetch_duckdb")
endif()
