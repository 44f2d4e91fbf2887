strom_module(lake PCH client DEPS base codec async json webclient model format fs client)
