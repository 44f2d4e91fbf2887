strom_module(replica DEPS base async model format rpc log kv TEST_HEADERS <replica/replica_testing.h>)
