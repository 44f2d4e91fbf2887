strom_module(load LEVEL DATA PCH client DEPS base async model format text client admin)
