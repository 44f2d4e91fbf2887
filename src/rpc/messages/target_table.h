// The table that a PRODUCE_LOG, PUT_KV, LOOKUP or PREFIX_LOOKUP request is for, without decoding its buckets.
// Authorization relies on it, so it must agree with the decoders on every body that they accept. Any thread.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "model/ids.h"
#include "rpc/api.h"

namespace strom::rpc {

struct TargetTable {
  model::TableId table;
  bool inserts = false;  // a LOOKUP with insert_if_not_exists
};

// Nothing if the body is malformed or names no table.
std::optional<TargetTable> target_table(ApiKey api, ByteView body);

}  // namespace strom::rpc
