strom_module(coordinator DEPS base async model format fs rpc metastore OWN check_id kDefaultDatabase
             TEST_HEADERS <coordinator/coordinator_testing.h>)
