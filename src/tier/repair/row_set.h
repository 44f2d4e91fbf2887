// RowSet: which rows of a log a source has. A row is identified by its bucket, commit timestamp and offset,
// since an offset alone repeats after a loss. It takes one entry per log batch. Pure; any thread.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>

namespace strom::tier {

struct RowId {
  int32_t bucket = 0;
  int64_t timestamp = 0;
  int64_t offset = 0;
  friend auto operator<=>(const RowId&, const RowId&) = default;
};

class RowSet {
 public:
  void add(RowId row);
  bool contains(RowId row) const;
  size_t runs() const { return runs_.size(); }

 private:
  std::map<RowId, int64_t> runs_;  // the first row of each run of consecutive offsets, and the last offset
};

}  // namespace strom::tier
