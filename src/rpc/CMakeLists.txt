# Generated messages: a library of its own in few units, because they are slow to compile and rarely change.
file(GLOB strom_protos CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/proto/*.proto)
set(strom_proto_sources)
set(strom_proto_headers)
foreach(proto IN LISTS strom_protos)
  cmake_path(GET proto STEM stem)
  list(APPEND strom_proto_sources ${PROJECT_BINARY_DIR}/src/rpc/proto/${stem}.pb.cc)
  list(APPEND strom_proto_headers ${PROJECT_BINARY_DIR}/src/rpc/proto/${stem}.pb.h)
endforeach()
add_custom_command(
  OUTPUT ${strom_proto_sources} ${strom_proto_headers}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${PROJECT_BINARY_DIR}/src/rpc/proto
  COMMAND protobuf::protoc --proto_path=${PROJECT_SOURCE_DIR}/src --cpp_out=${PROJECT_BINARY_DIR}/src ${strom_protos}
  DEPENDS ${strom_protos}
  COMMENT "Generating messages from rpc/proto"
  VERBATIM)
add_library(strom_rpc_proto STATIC ${strom_proto_sources} ${strom_proto_headers})
add_custom_target(strom_rpc_generated DEPENDS ${strom_proto_headers})
add_dependencies(strom_rpc_proto strom_rpc_generated)
set_target_properties(strom_rpc_proto PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 20)
# Warnings of generated code are nobody's; -O1 takes half the time of -O2, and no hot path runs through these messages.
target_compile_options(strom_rpc_proto PRIVATE -w $<$<NOT:$<CONFIG:Debug>>:-O1>)
if(STROM_QUICK_BUILD) # Only the messages of reads, writes and failovers are optimized.
  set(strom_frequent_protos ${strom_proto_sources})
  list(FILTER strom_frequent_protos INCLUDE REGEX
       "/(common|index|kv|log|metadata|predicate|produce_record|put_if|replication|scan|source_positions|transactions|wal)\\.pb")
  set_target_properties(strom_rpc_proto PROPERTIES UNITY_BUILD_MODE GROUP)
  set_source_files_properties(${strom_proto_sources} PROPERTIES UNITY_GROUP cold_messages)
  set_source_files_properties(${strom_frequent_protos} PROPERTIES UNITY_GROUP messages)
  set(strom_proto_units ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/strom_rpc_proto.dir/Unity)
  strom_quick_unit(strom_rpc_proto ${strom_proto_units}/unity_cold_messages_cxx.cxx COLD libraries)
  strom_quick_unit(strom_rpc_proto ${strom_proto_units}/unity_messages_cxx.cxx CONTROL libraries)
endif()
if(STROM_FUZZ) # inputs find their way through it, but what is looked for is ours
  target_compile_options(strom_rpc_proto PRIVATE -O0 -fno-sanitize=address,undefined)
endif()
target_include_directories(strom_rpc_proto SYSTEM PUBLIC $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/src>)
target_link_libraries(strom_rpc_proto PUBLIC protobuf::libprotobuf-lite)

strom_module(rpc LEVEL DATA DEPS base async tls model auth format LIBS strom_rpc_proto protobuf::libprotobuf-lite
             APART tcp_channel.cc OWN read_request read_request_bucket read_response read_response_bucket read_bucket read_table
             TEST_UNITS "dispatcher produce_log")
strom_catalogue_names(api.inc api_names.inc [[STROM_API\(([^,]+),([^,]+),[^)]*,([^,)]+)\)]] [[STROM_API(\1, \2, \3)]])
