// RowDigest: finds out in constant memory whether a source and its target have the same rows, apart from keys
// that changes have overwritten meanwhile. It is an invertible Bloom filter of the hashes of each row and its
// key, in which equal rows cancel each other. All rows have the target's columns. Pure; one thread at a time.
#pragma once

#include <unordered_set>

#include "ingest/database/row_tally.h"
#include "model/schema.h"

namespace strom::ingest::database {

class RowDigest {
 public:
  // Each of them leaves up to two entries, and the filter can list 160,000.
  static constexpr size_t kMaxChangedKeys = 50'000;

  explicit RowDigest(const model::Schema& schema);

  void add(RowTally::Side side, const format::RowValue& row);
  // Reports that a change has replaced or deleted the whole row of this key.
  void overwrite(const format::RowValue& row);
  void give_up() { gave_up_ = true; }
  // Whether proves_equal() cannot succeed any more.
  bool gave_up() const { return gave_up_; }
  // Call it once, when both sides are added and the stream has passed the reading of the source. False proves
  // nothing.
  bool proves_equal();

 private:
  // The sums of the entries that it has, modulo 2^64. Those of the target are negative.
  struct Cell {
    uint64_t count = 0;
    uint64_t key = 0;
    uint64_t row = 0;
    uint64_t check = 0;
    friend bool operator==(const Cell&, const Cell&) = default;
  };

  // Returns the cells that it has changed.
  std::array<size_t, 3> enter(uint64_t count, RowHash key, RowHash row);

  std::vector<size_t> key_columns_;
  std::vector<size_t> columns_;
  std::vector<Cell> cells_;
  std::unordered_set<RowHash> changed_keys_;
  bool gave_up_ = false;
};

}  // namespace strom::ingest::database
