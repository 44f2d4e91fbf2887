// Finds the keys that a table lacks. The server selects candidates by its index and collations, and the
// decoded values then decide. Lives on: the driver's thread.
#pragma once

#include "ingest/mysql/server_catalog.h"

namespace strom::ingest::mysql {

// See Source::missing_keys().
Result<std::optional<KeyValues>> find_missing_keys(Connection& connection, ServerCatalog& catalog,
                                                   const SourceTable& table, const KeyValues& keys);

}  // namespace strom::ingest::mysql
