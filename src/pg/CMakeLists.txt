strom_module(pg PCH client DEPS base json async tls process model auth format text rpc client admin pgwire serve http
             LIBS nlohmann_json::nlohmann_json)
