strom_module(serve PCH client DEPS base json async tls process model auth format text rpc client admin catalog pgwire
             LIBS nlohmann_json::nlohmann_json)
