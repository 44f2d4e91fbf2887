strom_module(replica LEVEL DATA DEPS base async model format kafka fs rpc log kv remote
             CONTROL_FILES inventory log_match log_opener replica_set_ standby transaction_recovery wal_recovery)
