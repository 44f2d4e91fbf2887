strom_module(server DEPS base async model format fs rpc metastore log kv remote replica coordinator
             APART convert/metadata.cc TEST_HEADERS <server/apis_testing.h>)
