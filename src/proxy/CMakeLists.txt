strom_module(proxy DEPS base async tls rpc)
