# The web console, as the library strom_console_assets, which defines strom::http::console_assets(). console/build.mjs bundles
# console/ and generates the source; on its first run, npm installs the locked packages into the cache directory.
find_program(STROM_NODE NAMES node nodejs)
if(NOT STROM_NODE)
  message(FATAL_ERROR "node not found: the web console needs Node.js 18 or later and npm. On Debian, run tools/setup --product.")
endif()

block()
  set(source ${PROJECT_SOURCE_DIR}/console)
  set(binary ${PROJECT_BINARY_DIR}/console)
  file(GLOB_RECURSE inputs CONFIGURE_DEPENDS ${source}/src/*)
  foreach(name IN ITEMS build.mjs icon.svg index.html package-lock.json tsconfig.json)
    list(APPEND inputs ${source}/${name})
  endforeach()
  add_custom_command(OUTPUT ${binary}/console_assets.cc ${binary}/LICENSE.console
                     COMMAND ${STROM_NODE} ${source}/build.mjs ${binary}
                     DEPENDS ${inputs}
                     COMMENT "Bundling the web console"
                     VERBATIM)
  add_library(strom_console_assets STATIC EXCLUDE_FROM_ALL ${binary}/console_assets.cc)
  target_include_directories(strom_console_assets PRIVATE ${PROJECT_SOURCE_DIR}/src)
  # tools/package leaves this component out: its copyright file includes the text.
  install(FILES ${binary}/LICENSE.console DESTINATION share/doc/strom COMPONENT console_licenses OPTIONAL)
endblock()
