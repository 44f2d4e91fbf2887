strom_module(catalog LEVEL COLD DEPS base async model auth fs s3 LIBS nlohmann_json::nlohmann_json)
