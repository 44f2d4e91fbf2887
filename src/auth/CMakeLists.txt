strom_module(auth LEVEL DATA DEPS base model LIBS OpenSSL::Crypto nlohmann_json::nlohmann_json)
