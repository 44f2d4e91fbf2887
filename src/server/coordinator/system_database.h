// Protects the servers' own tables from the DDL of clients. Pure; any thread.
#pragma once

#include "coordinator/event.h"

namespace strom::server {

// Refuses an event that would change model::kSystemDatabase, except for a table's replication factor and log
// TTL. kInvalidDatabase, kInvalidTable.
Status check_spares_system_database(const coordinator::Event& event);

}  // namespace strom::server
