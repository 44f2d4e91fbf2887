strom_module(admin LEVEL COLD PCH client DEPS base async model text client)
