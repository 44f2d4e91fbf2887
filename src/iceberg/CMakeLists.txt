strom_module(iceberg PCH lake DEPS base avro model format fs lake columnar LIBS nlohmann_json::nlohmann_json)
