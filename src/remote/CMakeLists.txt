strom_module(remote DEPS base async model format kafka fs log kv UNITS wal TEST_UNITS wal)
