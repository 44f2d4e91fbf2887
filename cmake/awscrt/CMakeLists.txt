# aws-c-auth, aws-checksums and their dependencies as static libraries, on the system's libcrypto. cmake/s3.cmake builds this as a
# separate project, so that its feature probes run once and it gets none of Strom's flags.
cmake_minimum_required(VERSION 3.25)
project(strom_awscrt C)

set(IN_SOURCE_BUILD ON CACHE BOOL "")
set(USE_OPENSSL ON CACHE BOOL "")
set(BUILD_TESTING OFF CACHE BOOL "")
set(BUILD_SHARED_LIBS OFF CACHE BOOL "")
set(UNSAFE_TREAT_WARNINGS_AS_ERRORS OFF CACHE BOOL "")
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)
# Hashing and encryption run in libcrypto, so a higher optimization level would only cost build time.
set(CMAKE_C_FLAGS_RELEASE "-O1 -DNDEBUG -ffunction-sections -fdata-sections")
add_compile_options(-w -fstack-protector-strong -ffile-prefix-map=${AWSCRT_SOURCE}=awscrt)
list(APPEND CMAKE_MODULE_PATH ${AWSCRT_SOURCE}/aws-c-common/cmake)
include(AwsFindPackage)

# s2n uses a target named `crypto` if there is one; its feature probes need it to be an imported target.
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
add_library(crypto UNKNOWN IMPORTED GLOBAL)
set_target_properties(crypto PROPERTIES IMPORTED_LOCATION ${OPENSSL_CRYPTO_LIBRARY}
                      INTERFACE_INCLUDE_DIRECTORIES ${OPENSSL_INCLUDE_DIR})

foreach(library IN ITEMS s2n aws-c-common aws-c-sdkutils aws-c-cal aws-c-io aws-c-compression aws-c-http aws-c-auth aws-checksums)
  add_subdirectory(${AWSCRT_SOURCE}/${library} ${library} EXCLUDE_FROM_ALL)
  if(QUICK_BUILD AND NOT library STREQUAL "aws-checksums")
    target_compile_options(${library} PRIVATE -O0)
  endif()
endforeach()
if(QUICK_BUILD)
  # Each file of s2n parses OpenSSL's headers. The omitted ones repeat a name of another file, or set feature macros.
  file(GLOB_RECURSE joined ${AWSCRT_SOURCE}/s2n/tls/*.c ${AWSCRT_SOURCE}/s2n/stuffer/*.c)
  list(FILTER joined EXCLUDE REGEX "/s2n_(ktls_io|recv|signature_algorithms|tls13_key_schedule|x509_validator)\\.c$")
  set_source_files_properties(${joined} TARGET_DIRECTORY s2n PROPERTIES UNITY_GROUP tls)
  set_target_properties(s2n PROPERTIES UNITY_BUILD ON UNITY_BUILD_MODE GROUP)
endif()
add_custom_target(libraries ALL DEPENDS aws-c-auth aws-checksums)
