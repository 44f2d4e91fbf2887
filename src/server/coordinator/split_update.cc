#include "server/coordinator/split_update.h"

#include <algorithm>
#include <iterator>

namespace strom::server {

namespace {

// Leaves at most `keep` entries in `from`, and subtracts their number from it.
template <class Entry>
void move_tail(std::vector<Entry>& from, std::vector<Entry>& to, size_t& keep) {
  const size_t kept = std::min(keep, from.size());
  const auto tail = from.begin() + static_cast<ptrdiff_t>(kept);
  to.assign(std::make_move_iterator(tail), std::make_move_iterator(from.end()));
  from.erase(tail, from.end());
  keep -= kept;
}

}  // namespace

std::optional<coordinator::MetadataUpdate> split_off_second_half(coordinator::MetadataUpdate& update) {
  size_t keep = (update.dropped_tables.size() + update.dropped_partitions.size() + update.tables.size() +
                 update.partitions.size() + update.buckets.size()) /
                2;
  if (keep == 0) return std::nullopt;
  // In the order of MetadataCache::apply. Only the first half clears the cache.
  coordinator::MetadataUpdate second;
  move_tail(update.dropped_tables, second.dropped_tables, keep);
  move_tail(update.dropped_partitions, second.dropped_partitions, keep);
  move_tail(update.tables, second.tables, keep);
  move_tail(update.partitions, second.partitions, keep);
  move_tail(update.buckets, second.buckets, keep);
  return second;
}

}  // namespace strom::server
