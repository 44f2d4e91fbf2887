find_package(ZLIB REQUIRED)
find_package(Snappy REQUIRED)
strom_module(avro DEPS base json LIBS ZLIB::ZLIB Snappy::snappy PkgConfig::strom_pc_zstd)
