// KeyVersions: for each key that a range of a changelog touches, the row that the key had at one offset, or
// that it had none. It holds one row per key, however often the key changed. One thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "columnar/batch.h"

namespace strom::scan {

// The keys whose hash is `index` modulo `count`.
struct HashShare {
  size_t index = 0;
  size_t count = 1;

  bool contains(std::string_view key) const {
    return count == 1 || std::hash<std::string_view>()(key) % count == index;
  }
};

class KeyVersions {
 public:
  // Keys outside `share` are ignored.
  KeyVersions(std::vector<std::string> key_columns, HashShare share)
      : key_columns_(std::move(key_columns)), share_(share) {}

  // Takes the changes before the offset, in order. The last change of a key decides.
  Status apply(const columnar::Batch& changes);
  // Takes the changes from the offset on, in order and after all calls of apply(). The first change of a key
  // decides. Its row gets a null offset and timestamp, because the change that wrote it is unknown.
  // kInvalidTimestamp if an update has no before image.
  Status undo(const columnar::Batch& changes);

  size_t key_count() const { return places_.size(); }
  size_t memory_bytes() const { return key_bytes_ + row_bytes_; }
  // Frees the rows that later changes have replaced.
  Status compact();

  // Returns the rows of the share whose keys no change has touched.
  Result<columnar::Batch> untouched(const columnar::Batch& rows) const;
  // After compact(), these are the rows of the touched keys.
  const std::vector<columnar::Batch>& batches() const { return batches_; }

 private:
  struct Place {
    static constexpr int32_t kNoRow = -1;
    uint32_t batch = 0;
    int32_t row = kNoRow;
  };
  struct KeyHash {
    using is_transparent = void;
    size_t operator()(std::string_view key) const { return std::hash<std::string_view>()(key); }
  };

  // Sets the key's version to `row` of the batch in the making, whose rows are `kept`.
  void decide(std::string_view key, int32_t row, std::vector<int32_t>& kept);
  void keep(columnar::Batch rows);

  std::vector<std::string> key_columns_;
  HashShare share_;
  boost::unordered_flat_map<std::string, Place, KeyHash, std::equal_to<>> places_;
  std::vector<columnar::Batch> batches_;
  size_t key_bytes_ = 0;
  size_t row_bytes_ = 0;
};

}  // namespace strom::scan
