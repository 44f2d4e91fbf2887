strom_module(replica DEPS base async model format fs rpc log kv remote)
