strom_module(metastore DEPS base async tls process model auth UNITS etcd
             LIBS RocksDB::rocksdb ZooKeeper::client SIMULATOR simulated.cc)
