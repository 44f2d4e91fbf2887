strom_module(metastore CONTROL DEPS base async model LIBS RocksDB::rocksdb ZooKeeper::client SIMULATOR simulated.cc
             TEST_HEADERS <async/runtime_testing.h>)
