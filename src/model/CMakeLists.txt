strom_module(model DEPS base json APART data_type.cc local_paths.cc OWN kCode kVersion
             UNITS pipeline TEST_UNITS schema pipeline)
