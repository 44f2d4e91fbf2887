strom_module(text DEPS base model format LIBS nlohmann_json::nlohmann_json)
