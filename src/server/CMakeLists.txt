strom_module(server PCH server
             DEPS base json async tls model format kafka fs s3 vault rpc catalog metastore log kv remote replica coordinator
             UNITS "coordinator lake" "groups ingest" transactions "wal stall" "access metadata storage" DATA_UNITS "core tablet" kafka
             COLD_UNITS admin backup schemas
             APART convert/metadata.cc storage/remote_storage.cc TEST_UNITS convert)
target_compile_definitions(strom_server PRIVATE STROM_VERSION="${PROJECT_VERSION}")
target_link_libraries(strom_server PRIVATE RE2::static)
