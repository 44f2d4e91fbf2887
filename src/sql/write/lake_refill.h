// Other engines see a replaced table without its new rows until they are tiered. The call blocks; any thread
// except the connection's loop.
#pragma once

#include "sql/write/write_control.h"

namespace strom::sql {

// Requests a tiering round, and waits for the table's rows up to the source's timeout. The rows are written
// already, so a failure or a cancellation is only a warning.
void tier_new_rows(const WriteControl& control, const model::TablePath& path);

}  // namespace strom::sql
