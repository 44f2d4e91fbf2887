pkg_check_modules(strom_pc_sources REQUIRED IMPORTED_TARGET libpq libmariadb)
strom_module(ingest PCH client DEPS base codec avro async process model auth format text kafka client registry
             UNITS database postgres mysql topic topic_mirror table_mirror
             LIBS PkgConfig::strom_pc_sources)
target_link_libraries(strom_ingest PRIVATE RdKafka::rdkafka RocksDB::rocksdb)
