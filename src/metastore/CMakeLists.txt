strom_module(metastore CONTROL DEPS base async tls process model auth UNITS etcd
             LIBS RocksDB::rocksdb ZooKeeper::client SIMULATOR simulated.cc)
