strom_module(tls LEVEL DATA PCH libraries DEPS base async LIBS OpenSSL::SSL OpenSSL::Crypto)
