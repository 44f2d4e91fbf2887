# librdkafka, as the target RdKafka::rdkafka, from the directory that tools/fetch_rdkafka fills. Only strom-lake links it.
strom_pinned(STROM_RDKAFKA_VERSION rdkafka version)
set(STROM_RDKAFKA_DIR ${PROJECT_SOURCE_DIR}/build/rdkafka CACHE PATH
    "Directory with include/ and lib/ of librdkafka ${STROM_RDKAFKA_VERSION}")
if(NOT STROM_WITH_LAKE)
  return()
endif()

# The name of the wheel's library contains a hash.
file(GLOB STROM_RDKAFKA_LIBRARY ${STROM_RDKAFKA_DIR}/lib/librdkafka-*.so.1 ${STROM_RDKAFKA_DIR}/lib/librdkafka.so.1)
if(NOT EXISTS "${STROM_RDKAFKA_LIBRARY}" OR NOT EXISTS ${STROM_RDKAFKA_DIR}/include/librdkafka/rdkafka.h)
  message(FATAL_ERROR "librdkafka not found in ${STROM_RDKAFKA_DIR} (STROM_RDKAFKA_DIR), which strom-lake needs: "
                      "run tools/fetch_rdkafka")
endif()
add_library(RdKafka::rdkafka SHARED IMPORTED)
set_target_properties(RdKafka::rdkafka PROPERTIES IMPORTED_LOCATION ${STROM_RDKAFKA_LIBRARY}
                      INTERFACE_INCLUDE_DIRECTORIES ${STROM_RDKAFKA_DIR}/include)
