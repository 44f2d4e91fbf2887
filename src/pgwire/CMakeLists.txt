strom_module(pgwire DEPS base json model auth format text LIBS nlohmann_json::nlohmann_json)
