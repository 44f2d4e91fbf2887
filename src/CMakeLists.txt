# In the order of src/MODULES. A directory that does not exist yet is a module that no one has needed yet.
foreach(module IN ITEMS base async model format fs s3 rpc client metastore log kv remote replica coordinator lake server)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${module}/CMakeLists.txt)
    add_subdirectory(${module})
  endif()
endforeach()
