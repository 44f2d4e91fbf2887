// Which open tables a worker closes to keep their metadata within a memory budget. Pure.
#pragma once

#include <vector>

#include "async/event_loop.h"
#include "base/clock.h"
#include "model/table_bucket.h"

namespace strom::lake {

struct CachedTable {
  model::TableId id;
  size_t bytes = 0;
  async::Duration idle{0};  // since its last round ended
  Millis freshness{0};
};

// Rounds visit the tables in rotation, so evicting the least recently used one would reopen every table in
// every round. This evicts tables that exceed the budget alone, then those that have missed many rounds, such
// as dropped ones, and then those whose next round is furthest away. A worker's only table stays, since
// its rounds need that memory anyway.
std::vector<model::TableId> tables_to_evict(std::vector<CachedTable> tables, size_t budget_bytes);

}  // namespace strom::lake
