strom_module(catalog LEVEL COLD DEPS base async model auth fs objectstore LIBS nlohmann_json::nlohmann_json)
