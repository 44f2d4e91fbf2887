// The ACL check that precedes reading lake files, which no server sees. Blocks, as Source does.
#pragma once

#include "scan/source.h"

namespace strom::scan {

// kAuthorization unless the connection's user may READ the table.
Status check_lake_access(const Source& source, const model::TablePath& table);

}  // namespace strom::scan
