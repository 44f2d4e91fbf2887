#include "tier/repair/row_set.h"

#include <iterator>

namespace strom::tier {

namespace {

bool is_of_same_batch(const RowId& one, const RowId& other) {
  return one.bucket == other.bucket && one.timestamp == other.timestamp;
}

}  // namespace

void RowSet::add(RowId row) {
  const auto next = runs_.upper_bound(row);
  auto run = next == runs_.begin() ? runs_.end() : std::prev(next);
  const bool follows = run != runs_.end() && is_of_same_batch(run->first, row);
  if (follows && row.offset <= run->second) return;
  if (follows && row.offset - 1 == run->second) {
    run->second = row.offset;
  } else {
    run = runs_.emplace_hint(next, row, row.offset);
  }
  if (next == runs_.end() || !is_of_same_batch(next->first, row) || next->first.offset - 1 != row.offset)
    return;
  run->second = next->second;
  runs_.erase(next);
}

bool RowSet::contains(RowId row) const {
  const auto next = runs_.upper_bound(row);
  if (next == runs_.begin()) return false;
  const auto& [first, last] = *std::prev(next);
  return is_of_same_batch(first, row) && row.offset <= last;
}

}  // namespace strom::tier
