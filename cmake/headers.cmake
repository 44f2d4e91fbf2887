# strom_header_check(NAME): a way to compile each header of the module by itself, so that none relies on what is included
# before it. Not part of a build; tools/headers picks those that the build has not proven.
function(strom_header_check name)
  file(GLOB headers CONFIGURE_DEPENDS RELATIVE ${PROJECT_SOURCE_DIR}/src
       ${CMAKE_CURRENT_SOURCE_DIR}/*.h ${CMAKE_CURRENT_SOURCE_DIR}/*/*.h)
  set(units)
  foreach(header IN LISTS headers)
    set(unit ${PROJECT_BINARY_DIR}/headers/${header}.cc)
    file(CONFIGURE OUTPUT ${unit} CONTENT "#include \"${header}\"\n")
    list(APPEND units ${unit})
  endforeach()
  if(units)
    add_library(strom_${name}_headers OBJECT EXCLUDE_FROM_ALL ${units})
    target_link_libraries(strom_${name}_headers PRIVATE strom_${name} GTest::gtest)
    target_compile_options(strom_${name}_headers PRIVATE -O0 -g0)
  endif()
endfunction()
