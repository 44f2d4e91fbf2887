strom_module(client LEVEL DATA PCH client DEPS base async model format fs rpc OWN Numbers)
