strom_module(client DEPS base async model format fs rpc OWN Numbers)
