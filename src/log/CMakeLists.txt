strom_module(log DEPS base async model format LIBS nlohmann_json::nlohmann_json OWN kChecksum kVersion malformed
             TEST_UNITS log_disk)
