strom_module(vault LEVEL COLD DEPS base json async model fs s3)
