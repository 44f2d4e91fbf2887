strom_module(auth LEVEL DATA DEPS base model LIBS OpenSSL::Crypto nlohmann_json::nlohmann_json
             CONTROL_FILES audit_log jaas kafka_acls lockout nodes sasl_ scram security_config users)
