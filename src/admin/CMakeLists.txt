strom_module(admin CONTROL DEPS base async model text client)
