strom_module(doctor CONTROL DEPS base async model text client)
