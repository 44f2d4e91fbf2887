find_package(ZLIB REQUIRED)
find_package(Snappy REQUIRED)
strom_module(codec LEVEL DATA DEPS base
             LIBS ZLIB::ZLIB Snappy::snappy PkgConfig::strom_pc_zstd PkgConfig::strom_pc_lz4)
