strom_module(metastore CONTROL DEPS base async model LIBS RocksDB::rocksdb ZooKeeper::client SIMULATOR simulated.cc)
