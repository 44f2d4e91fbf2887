#include "ingest/database/row_digest.h"

#include <algorithm>
#include <numeric>

namespace strom::ingest::database {

namespace {

// An entry has one cell in each third of the filter.
constexpr int kThirdBits = 16;
constexpr size_t kThirdCells = size_t{1} << kThirdBits;

uint64_t entry_check(RowHash key, RowHash row) {
  const std::array<RowHash, 2> both = {key, row};
  return std::hash<std::string_view>{}({reinterpret_cast<const char*>(both.data()), sizeof(both)});
}

}  // namespace

RowDigest::RowDigest(const model::Schema& schema)
    : columns_(schema.columns().size()), cells_(3 * kThirdCells) {
  std::iota(columns_.begin(), columns_.end(), size_t{0});
  for (const std::string& name : schema.primary_key()) key_columns_.push_back(schema.index_of(name).value());
}

std::array<size_t, 3> RowDigest::enter(uint64_t count, RowHash key, RowHash row) {
  const uint64_t check = entry_check(key, row);
  std::array<size_t, 3> places{};
  for (size_t third = 0; third < places.size(); ++third) {
    places[third] = third * kThirdCells + (check >> (third * kThirdBits)) % kThirdCells;
    Cell& cell = cells_[places[third]];
    cell = {cell.count + count, cell.key + count * key, cell.row + count * row, cell.check + count * check};
  }
  return places;
}

void RowDigest::add(RowTally::Side side, const format::RowValue& row) {
  STROM_CHECK(row.fields.size() == columns_.size(), "compared rows have one schema");
  enter(side == RowTally::Side::kSource ? 1 : UINT64_MAX, hash_row(row, key_columns_),
        hash_row(row, columns_));
}

void RowDigest::overwrite(const format::RowValue& row) {
  gave_up_ = gave_up_ || changed_keys_.size() == kMaxChangedKeys || row.fields.size() != columns_.size();
  if (!gave_up_) changed_keys_.insert(hash_row(row, key_columns_));
}

// A cell with one entry reveals it, and removing that entry may leave other cells with one.
bool RowDigest::proves_equal() {
  std::vector<size_t> open(cells_.size());
  std::iota(open.begin(), open.end(), size_t{0});
  for (size_t removed = 0; !open.empty() && !gave_up_;) {
    const auto [sign, key, row, check] = cells_[open.back()];
    open.pop_back();
    if ((sign != 1 && sign != UINT64_MAX) || entry_check(sign * key, sign * row) != sign * check) continue;
    gave_up_ = !changed_keys_.contains(sign * key) || ++removed > 2 * changed_keys_.size();
    std::ranges::copy(enter(0 - sign, sign * key, sign * row), std::back_inserter(open));
  }
  return !gave_up_ && std::ranges::all_of(cells_, [](const Cell& cell) { return cell == Cell(); });
}

}  // namespace strom::ingest::database
