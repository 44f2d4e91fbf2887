// RowTally: compares two multisets of rows without keys, by 63-bit hashes. It holds 4 MiB of them, and the
// rest in an unnamed temporary file of 8 bytes per row. Calls block; any thread. Fluss has no counterpart.
#pragma once

#include <array>
#include <span>
#include <unordered_map>

#include "base/result.h"
#include "format/row/value.h"

namespace strom::ingest::database {

// It is valid only within one process, and its lowest bit is 0.
using RowHash = uint64_t;
RowHash hash_row(const format::RowValue& row, std::span<const size_t> columns);

class RowTally {
 public:
  enum class Side : uint8_t { kSource, kTarget };
  struct Totals {
    int64_t target_rows = 0;
    int64_t missing = 0;                                     // rows that only the source has
    int64_t extra = 0;                                       // rows that only the target has
    std::unordered_map<RowHash, int64_t> missing_rows = {};  // how often each is missing, up to a limit
    bool ambiguous = false;  // A missing row has the hash of one that the target has.
  };

  explicit RowTally(size_t block_rows = 2048) : block_rows_(block_rows) {}
  RowTally(const RowTally&) = delete;
  RowTally& operator=(const RowTally&) = delete;
  ~RowTally();

  // Both fail with kInvalidConfig.
  Status add(Side side, std::span<const RowHash> rows);
  Result<Totals> finish(size_t max_missing_rows);

 private:
  // The hashes with one highest byte. The lowest bit of an entry is its side.
  struct Partition {
    std::vector<uint64_t> entries;
    std::vector<int64_t> blocks;  // offsets in the file
  };

  Status spill(Partition& partition);
  Result<std::vector<uint64_t>> take(Partition& partition) const;

  size_t block_rows_;
  std::array<Partition, 256> partitions_;
  int file_ = -1;
  int64_t file_bytes_ = 0;
};

}  // namespace strom::ingest::database
