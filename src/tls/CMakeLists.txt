strom_module(tls PCH libraries DEPS base async LIBS OpenSSL::SSL OpenSSL::Crypto)
