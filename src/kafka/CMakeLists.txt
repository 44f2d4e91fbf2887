find_package(ZLIB REQUIRED)
find_package(Snappy REQUIRED)
strom_module(kafka LEVEL DATA DEPS base model format text
             LIBS ZLIB::ZLIB Snappy::snappy PkgConfig::strom_pc_zstd PkgConfig::strom_pc_lz4)
