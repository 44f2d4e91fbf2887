strom_module(process DEPS base async)
