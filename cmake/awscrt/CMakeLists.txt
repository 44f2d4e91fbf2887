# aws-c-auth, aws-checksums and their dependencies as static libraries, on the system's libcrypto. cmake/s3.cmake builds this as a
# separate project, so that its feature probes run once and its flags are the same in all presets.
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
endforeach()
add_custom_target(libraries ALL DEPENDS aws-c-auth aws-checksums)
