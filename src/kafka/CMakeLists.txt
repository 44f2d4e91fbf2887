strom_module(kafka LEVEL DATA DEPS base codec model format text CONTROL_FILES config/ group/ transaction/)
