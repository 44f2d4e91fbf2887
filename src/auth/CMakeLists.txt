strom_module(auth DEPS base model LIBS OpenSSL::Crypto nlohmann_json::nlohmann_json)
