strom_module(http PCH client DEPS base async process model format text rpc client admin doctor catalog serve
             LIBS nlohmann_json::nlohmann_json strom_console_assets COLD_UNITS api iceberg schemas APART parser.cc)

set(openapi_file ${PROJECT_SOURCE_DIR}/docs/openapi.json)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${openapi_file})
file(READ ${openapi_file} openapi)
file(CONFIGURE OUTPUT openapi.cc @ONLY CONTENT [[
#include "http/assets.h"
std::string_view strom::http::openapi_document() { return R"json(@openapi@)json"; }
]])
target_sources(strom_http PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc)
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/openapi.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
