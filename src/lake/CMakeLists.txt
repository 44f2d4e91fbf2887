find_package(ZLIB REQUIRED)
strom_module(lake PCH client DEPS base async json webclient model format fs client LIBS ZLIB::ZLIB)
