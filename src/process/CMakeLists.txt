strom_module(process PCH libraries DEPS base json async)
