strom_module(format LEVEL DATA DEPS base model UNITS arrow APART bitmap_containers.cc key/key_encoder.cc
             OWN corrupt kLengthSize kSlotSize kVersion read_field
             LIBS PkgConfig::strom_pc_zstd PkgConfig::strom_pc_lz4
             TEST_UNITS "message projection key_encoder" row_layout)

# Arrow's IPC metadata is flatbuffers; the reader of arrow/message.fbs is generated into the build directory. Of the
# library only headers are used.
find_program(STROM_FLATC flatc REQUIRED)
set(flat_dir ${PROJECT_BINARY_DIR}/src/format/arrow)
add_custom_command(
  OUTPUT ${flat_dir}/message_generated.h
  COMMAND ${STROM_FLATC} --cpp -o ${flat_dir} ${CMAKE_CURRENT_SOURCE_DIR}/arrow/message.fbs
  DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/arrow/message.fbs)
target_sources(strom_format PRIVATE ${flat_dir}/message_generated.h)
add_custom_target(strom_format_generated DEPENDS ${flat_dir}/message_generated.h)
add_dependencies(strom_format strom_format_generated)
