find_package(CURL REQUIRED)
find_package(ZLIB REQUIRED)
find_package(Snappy REQUIRED)
strom_module(lake PCH client DEPS base async model format fs client
             LIBS nlohmann_json::nlohmann_json ZLIB::ZLIB Snappy::snappy PkgConfig::strom_pc_zstd CURL::libcurl APART http.cc)
