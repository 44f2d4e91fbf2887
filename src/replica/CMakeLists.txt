strom_module(replica DEPS base async model format kafka fs rpc log kv remote)
