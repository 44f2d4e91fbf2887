find_package(CURL REQUIRED)
strom_module(webclient DEPS base LIBS CURL::libcurl)
