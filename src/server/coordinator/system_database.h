// Protects the servers' own tables from the DDL of clients. Pure; any thread.
#pragma once

#include "coordinator/event.h"

namespace strom::server {

// Refuses an event that would change model::kSystemDatabase, except for a table's replication factor and log
// TTL. kInvalidDatabase, kInvalidTable.
Status check_spares_system_database(const coordinator::Event& event);

// Whether the event creates the table of idempotency keys as it is defined. The HTTP API does that as a
// client.
bool creates_idempotency_table(const coordinator::Event& event);

}  // namespace strom::server
