strom_module(client DEPS base async model format rpc OWN Numbers TEST_HEADERS <client/admin.h>)
