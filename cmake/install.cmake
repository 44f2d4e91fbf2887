# Install rules. The component `server` is the binary with its manual and deployment files; `client` is the C++ client, for
# find_package(strom).
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

install(TARGETS strom COMPONENT server)
install(FILES README.md LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT server)
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT server)
install(PROGRAMS deploy/make_secrets DESTINATION ${CMAKE_INSTALL_DATADIR}/strom COMPONENT server)
install(DIRECTORY deploy/grafana deploy/prometheus DESTINATION ${CMAKE_INSTALL_DATADIR}/strom COMPONENT server
        PATTERN "*_test.yml" EXCLUDE)

target_compile_features(strom_client INTERFACE cxx_std_23)
add_library(strom::client ALIAS strom_client)
if(STROM_THIN_LTO) # Other projects could not link these libraries.
  install(CODE [[message(STATUS "The C++ client is not installed from a build with STROM_THIN_LTO")]] COMPONENT client)
  return()
endif()

set(client_modules base async tls model auth format fs rpc client)
foreach(module IN LISTS client_modules ITEMS rpc_proto json) # No installed header includes those of json.
  set_target_properties(strom_${module} PROPERTIES EXPORT_NAME ${module})
  install(TARGETS strom_${module} EXPORT strom COMPONENT client)
endforeach()
# A header in this list is released API, and keeps its path. Other headers are private.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS cmake/client_headers.txt)
file(STRINGS cmake/client_headers.txt client_headers)
foreach(header IN LISTS client_headers)
  cmake_path(GET header PARENT_PATH directory)
  install(FILES src/${header} DESTINATION include/strom/${directory} COMPONENT client)
endforeach()
install(DIRECTORY ${PROJECT_BINARY_DIR}/src/rpc/proto DESTINATION include/strom/rpc COMPONENT client
        FILES_MATCHING PATTERN "*.pb.h")
install(FILES ${PROJECT_BINARY_DIR}/src/base/option_names.inc DESTINATION include/strom/base COMPONENT client)
install(FILES ${PROJECT_BINARY_DIR}/src/rpc/api_names.inc DESTINATION include/strom/rpc COMPONENT client)

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/strom)
write_basic_package_version_file(strom-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(EXPORT strom NAMESPACE strom:: FILE strom-targets.cmake DESTINATION ${package_dir} COMPONENT client)
install(FILES cmake/strom-config.cmake ${PROJECT_BINARY_DIR}/strom-config-version.cmake DESTINATION ${package_dir}
        COMPONENT client)
