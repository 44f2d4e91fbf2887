strom_module(client LEVEL DATA PCH client DEPS base async model format kafka fs rpc OWN Numbers)
