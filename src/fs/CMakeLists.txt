strom_module(fs PCH libraries DEPS base async)
