strom_module(text LEVEL DATA DEPS base model format LIBS nlohmann_json::nlohmann_json)
