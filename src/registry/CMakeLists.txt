strom_module(registry LEVEL COLD PCH client DEPS base avro async model auth rpc client json webclient
             LIBS nlohmann_json::nlohmann_json protobuf::libprotobuf)
# libprotobuf contains libprotobuf-lite, which `rpc` links, and a process must not initialize both. With the full library
# first, the linker finds no use for the other.
target_link_options(strom_registry INTERFACE $<TARGET_FILE:protobuf::libprotobuf> LINKER:--as-needed)
