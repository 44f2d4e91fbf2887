strom_module(client LEVEL DATA PCH client DEPS base async model format fs rpc OWN Numbers
             COLD_FILES admin_ attach_table backup basic_credentials cluster_id dropped_tables election group index_status ingest
                        lake own_rights promotion refill remote_loss replacements source_tables status table_outlines transactions truncation views)
