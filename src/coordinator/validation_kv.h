// The rules for the options of a table's KV store: row TTL, value layout and misrouted keys. Internal to
// src/coordinator. Pure; any thread.
#pragma once

#include "base/result.h"
#include "model/table_descriptor.h"
#include "model/table_options.h"

namespace strom::coordinator {

// kInvalidConfig.
Status check_kv_options(const model::TableOptions& options, const model::TableDescriptor& table);

}  // namespace strom::coordinator
