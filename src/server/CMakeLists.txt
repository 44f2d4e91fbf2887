strom_module(server PCH server
             DEPS base json async tls model format kafka fs objectstore backup_copy rpc catalog metastore log kv remote replica coordinator
             UNITS "coordinator lake" "groups ingest" transactions "wal stall refill" "access metadata storage" DATA_UNITS "core tablet" kafka
             COLD_UNITS admin backup schemas
             COLD_FILES kafka/acl_ kafka/alter_ kafka/consumer_group_ kafka/create_ kafka/delete_ kafka/describe_
                        kafka/find_coordinator kafka/join_group kafka/leave_group kafka/list_groups kafka/name_claims
                        kafka/offset_delete kafka/offset_fetch kafka/offset_for_leader_epoch kafka/refused_ kafka/replica_placement
                        kafka/sasl_ kafka/scram_ kafka/server_settings kafka/sync_group kafka/topic_admin kafka/topic_creation
                        kafka/topic_pattern kafka/write_txn_markers
             APART convert/metadata.cc storage/remote_storage.cc TEST_UNITS convert)
target_compile_definitions(strom_server PRIVATE STROM_VERSION="${PROJECT_VERSION}")
target_link_libraries(strom_server PRIVATE RE2::static)
