strom_module(json DEPS base LIBS nlohmann_json::nlohmann_json)
