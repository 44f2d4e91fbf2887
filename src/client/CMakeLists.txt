strom_module(client PCH client DEPS base async model format fs rpc OWN Numbers)
