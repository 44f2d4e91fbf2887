strom_module(pgwire LEVEL DATA DEPS base json model auth format text LIBS nlohmann_json::nlohmann_json)
