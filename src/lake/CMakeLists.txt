strom_module(lake DEPS base async model format fs client LIBS nlohmann_json::nlohmann_json)
