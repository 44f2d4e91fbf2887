strom_module(server CONTROL DEPS base async tls model format kafka fs s3 rpc metastore log kv remote replica coordinator
             UNITS "admin coordinator lake" backup groups ingest schemas wal DATA_UNITS tablet kafka "access metadata storage"
             APART convert/metadata.cc storage/remote_storage.cc TEST_UNITS convert)
target_compile_definitions(strom_server PRIVATE STROM_VERSION="${PROJECT_VERSION}")
