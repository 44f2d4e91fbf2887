strom_module(remote DEPS base async model format fs log kv)
