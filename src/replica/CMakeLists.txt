strom_module(replica LEVEL DATA DEPS base async model format kafka fs rpc log kv remote)
