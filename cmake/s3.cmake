# The AWS Common Runtime's HTTP, TLS, signing and checksum libraries, as the target AWS::aws-c-auth: installed ones if there are any,
# else built from the source that tools/fetch_awscrt downloads, which the presets name. Without either, Strom has no object stores.
strom_source_option(STROM_AWSCRT_SOURCE awscrt "Source directory of the AWS Common Runtime, used if aws-c-auth is not installed")
if(NOT STROM_AWSCRT_SOURCE AND EXISTS ${STROM_AWSCRT_SOURCE_PINNED})
  set(STROM_AWSCRT_SOURCE ${STROM_AWSCRT_SOURCE_PINNED})
endif()
find_package(aws-c-auth CONFIG QUIET)
if(aws-c-auth_FOUND)
  find_package(aws-checksums CONFIG REQUIRED)
  target_link_libraries(AWS::aws-c-auth INTERFACE AWS::aws-checksums)
  return()
elseif(NOT STROM_AWSCRT_SOURCE)
  message(STATUS "aws-c-auth not found and STROM_AWSCRT_SOURCE not set: building without S3 support")
  return()
elseif(NOT EXISTS ${STROM_AWSCRT_SOURCE}/aws-checksums/CMakeLists.txt)
  message(FATAL_ERROR "the AWS Common Runtime's source not found in ${STROM_AWSCRT_SOURCE} (STROM_AWSCRT_SOURCE): run tools/fetch_awscrt")
endif()

include(ExternalProject)
find_package(OpenSSL REQUIRED COMPONENTS Crypto)
block()
  set(binary ${PROJECT_BINARY_DIR}/awscrt)
  set(archives)
  set(includes ${binary}/aws-c-common/generated/include)
  file(MAKE_DIRECTORY ${includes})
  # In link order.
  foreach(library IN ITEMS aws-c-auth aws-c-http aws-c-compression aws-c-io aws-c-cal aws-c-sdkutils aws-checksums aws-c-common)
    list(APPEND archives ${binary}/lib/lib${library}.a)
    list(APPEND includes ${STROM_AWSCRT_SOURCE}/${library}/include)
  endforeach()
  list(APPEND archives ${binary}/lib/libs2n.a)

  ExternalProject_Add(strom_awscrt
    SOURCE_DIR ${PROJECT_SOURCE_DIR}/cmake/awscrt
    BINARY_DIR ${binary}
    CMAKE_ARGS -Wno-dev -DCMAKE_BUILD_TYPE=Release -DCMAKE_C_COMPILER=${CMAKE_C_COMPILER} -DAWSCRT_SOURCE=${STROM_AWSCRT_SOURCE}
               -DQUICK_BUILD=${STROM_QUICK_BUILD}
    CMAKE_CACHE_ARGS "-DCMAKE_C_COMPILER_LAUNCHER:STRING=${CMAKE_C_COMPILER_LAUNCHER}"
    INSTALL_COMMAND ""
    BUILD_BYPRODUCTS ${archives}
    LOG_CONFIGURE ON LOG_BUILD ON LOG_OUTPUT_ON_FAILURE ON
    STEP_TARGETS configure # generates a header that tools/lint needs
    EXCLUDE_FROM_ALL ON)

  add_library(AWS::aws-c-auth INTERFACE IMPORTED)
  target_include_directories(AWS::aws-c-auth INTERFACE ${includes})
  target_link_libraries(AWS::aws-c-auth INTERFACE ${archives} OpenSSL::Crypto Threads::Threads ${CMAKE_DL_LIBS} m)
  target_link_options(AWS::aws-c-auth INTERFACE LINKER:--wrap=X509_STORE_set_default_paths) # src/objectstore/aws_transport.cc says why
  add_dependencies(AWS::aws-c-auth strom_awscrt)
endblock()
