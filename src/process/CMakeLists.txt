strom_module(process PCH libraries DEPS base async)
