strom_module(avro DEPS base json codec)
