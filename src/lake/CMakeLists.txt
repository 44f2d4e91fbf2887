strom_module(lake PCH client DEPS base codec async process json webclient model format fs client)
