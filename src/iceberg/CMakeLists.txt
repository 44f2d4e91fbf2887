strom_module(iceberg CONTROL DEPS base model format fs lake columnar LIBS nlohmann_json::nlohmann_json)
