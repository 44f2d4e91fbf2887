strom_module(json LEVEL DATA DEPS base LIBS nlohmann_json::nlohmann_json)
