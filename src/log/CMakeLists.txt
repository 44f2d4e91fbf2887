strom_module(log LEVEL DATA DEPS base async model format LIBS nlohmann_json::nlohmann_json OWN kChecksum kVersion malformed
             TEST_UNITS log_disk)
