strom_module(kv LEVEL DATA DEPS base async model format log LIBS RocksDB::rocksdb nlohmann_json::nlohmann_json roaring::roaring
             SIMULATOR memory_stores.cc
             TEST_UNITS "merge row_cache rocks_store" index)
