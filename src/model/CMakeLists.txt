strom_module(model DEPS base LIBS nlohmann_json::nlohmann_json APART data_type.cc OWN kCode kVersion)
