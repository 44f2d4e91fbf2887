// Reads a table in pages, in the order of its key. Only the server compares keys, so any collation
// works. Lives on: the driver's thread.
#pragma once

#include "ingest/mysql/server_catalog.h"

namespace strom::ingest::mysql {

// See Source::copy_page(). A page's last_key has a signature of the key's order, the number of rows to
// request next, and the key's values.
Result<CopyPage> read_copy_page(Connection& connection, ServerCatalog& catalog, const SourceTable& table,
                                const std::vector<std::string>& after, size_t max_bytes);

}  // namespace strom::ingest::mysql
