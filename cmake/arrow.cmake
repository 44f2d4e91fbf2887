# Arrow and Parquet, as the targets Arrow::arrow, Arrow::arrow_compute, Arrow::arrow_flight and Arrow::parquet, from the
# directory that tools/fetch_arrow fills. Without them, strom-lake and its modules are not built.
set(STROM_ARROW_DIR ${PROJECT_SOURCE_DIR}/build/arrow CACHE PATH "Directory with include/ and lib/ of Arrow C++ ${STROM_ARROW_VERSION}")
set(STROM_WITH_LAKE OFF)
if(NOT EXISTS ${STROM_ARROW_DIR}/include/arrow/api.h)
  message(STATUS "Arrow not found in ${STROM_ARROW_DIR} (STROM_ARROW_DIR): building without strom-lake")
  return()
endif()
set(STROM_WITH_LAKE ON)

string(REGEX MATCH "^([0-9]+)\\.([0-9]+)" _ ${STROM_ARROW_VERSION})
math(EXPR arrow_abi "${CMAKE_MATCH_1} * 100 + ${CMAKE_MATCH_2}")
set(STROM_ARROW_LIBRARIES)
foreach(name IN ITEMS arrow arrow_compute arrow_flight parquet)
  find_library(STROM_LIBRARY_${name} NAMES lib${name}.so.${arrow_abi} PATHS ${STROM_ARROW_DIR}/lib NO_DEFAULT_PATH NO_CACHE REQUIRED)
  add_library(Arrow::${name} SHARED IMPORTED)
  set_target_properties(Arrow::${name} PROPERTIES IMPORTED_LOCATION ${STROM_LIBRARY_${name}}
                        INTERFACE_INCLUDE_DIRECTORIES ${STROM_ARROW_DIR}/include)
  list(APPEND STROM_ARROW_LIBRARIES ${STROM_LIBRARY_${name}})
endforeach()

# libparquet exports its own copy of OpenSSL. Whatever uses TLS must bind to the system's, so that has to be loaded first.
find_package(OpenSSL REQUIRED)
set_property(TARGET Arrow::arrow PROPERTY INTERFACE_LINK_OPTIONS
             "LINKER:--push-state,--no-as-needed,${OPENSSL_SSL_LIBRARY},${OPENSSL_CRYPTO_LIBRARY},--pop-state")
