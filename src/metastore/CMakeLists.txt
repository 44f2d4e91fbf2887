strom_module(metastore DEPS base async model LIBS RocksDB::rocksdb ZooKeeper::client SIMULATOR simulated.cc
             TEST_HEADERS <async/runtime_testing.h>)
