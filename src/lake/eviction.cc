#include "lake/eviction.h"

#include <algorithm>
#include <tuple>

namespace strom::lake {

namespace {

// Other workers take some of a table's rounds, and a busy worker is late.
constexpr int kMissedRoundsOfAbandonedTable = 10;
constexpr Millis kShortestCountedRound = std::chrono::minutes(1);

}  // namespace

std::vector<model::TableId> tables_to_evict(std::vector<CachedTable> tables, size_t budget_bytes) {
  size_t bytes = 0;
  for (const CachedTable& table : tables) bytes += table.bytes;
  if (bytes <= budget_bytes || tables.size() == 1) return {};
  std::ranges::sort(tables, std::greater(), [budget_bytes](const CachedTable& table) {
    const auto idle = std::chrono::duration_cast<Millis>(table.idle);
    const bool is_abandoned =
        idle / kMissedRoundsOfAbandonedTable > std::max(table.freshness, kShortestCountedRound);
    return std::tuple(table.bytes > budget_bytes, is_abandoned, table.freshness - idle, table.id);
  });
  std::vector<model::TableId> evicted;
  for (auto table = tables.begin(); bytes > budget_bytes; ++table) {
    evicted.push_back(table->id);
    bytes -= table->bytes;
  }
  return evicted;
}

}  // namespace strom::lake
