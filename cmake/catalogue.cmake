# strom_catalogue_names(CATALOGUE OUTPUT PATTERN REPLACEMENT): writes the parts of a catalogue's rows that headers need to
# OUTPUT in the build directory. The file is rewritten only if they change, so that an edit of a default, a description or a
# version recompiles one module. PATTERN sees the catalogue without comment lines and white space.
function(strom_catalogue_names catalogue output pattern replacement)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${ARGN} ${catalogue})
  # Further arguments are files whose rows come first.
  set(text "")
  foreach(part ${ARGN} ${catalogue})
    file(READ ${part} rows)
    string(APPEND text "${rows}")
  endforeach()
  string(REGEX MATCHALL "\nSTROM_" starts "${text}")
  string(REGEX REPLACE "\n//[^\n]*|[ \n]" "" text "\n${text}")
  string(REGEX MATCHALL "${pattern}" rows "${text}")
  list(LENGTH starts expected)
  list(LENGTH rows found)
  if(NOT found EQUAL expected)
    message(FATAL_ERROR "${catalogue} has ${expected} rows, but ${found} match ${pattern}")
  endif()
  list(TRANSFORM rows REPLACE "${pattern}" "${replacement}")
  list(JOIN rows "\n" names)
  file(CONFIGURE OUTPUT ${output} CONTENT "// Generated from ${catalogue}.\n${names}\n")
endfunction()
