strom_module(coordinator DEPS base async model format fs rpc metastore OWN check_id kDefaultDatabase
             UNITS "lake rebalance stall wal" COLD_UNITS ingest TEST_UNITS ingest)
