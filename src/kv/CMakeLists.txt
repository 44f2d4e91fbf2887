strom_module(kv DEPS base async model format log LIBS RocksDB::rocksdb nlohmann_json::nlohmann_json roaring::roaring
             SIMULATOR memory_stores.cc TEST_HEADERS <kv/tablet_testing.h>)
