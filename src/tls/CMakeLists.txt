strom_module(tls DEPS base async LIBS OpenSSL::SSL OpenSSL::Crypto)
