strom_module(vault DEPS base json async model fs s3)
