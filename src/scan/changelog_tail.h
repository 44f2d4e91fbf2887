// ChangelogTail: the changes of a primary-key bucket that the lake lacks, indexed by key. Const calls
// are thread-safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "columnar/batch.h"
#include "columnar/key_sieve.h"
#include "columnar/keys.h"

namespace strom::scan {

class ChangelogTail {
 public:
  explicit ChangelogTail(std::vector<std::string> key_columns)
      : key_columns_(std::move(key_columns)), sieve_(key_columns_) {}

  // Change batches, in offset order. For unchanged() alone, the key columns suffice.
  Status add(columnar::Batch changes);
  size_t memory_bytes() const { return memory_bytes_ + sieve_.memory_bytes(); }

  // The rows whose keys the tail neither replaces nor deletes.
  Result<columnar::Batch> unchanged(const columnar::Batch& rows) const;

  size_t batch_count() const { return batches_.size(); }
  // The rows of one added batch that are the current version of their key.
  Result<columnar::Batch> current(size_t batch) const;

 private:
  struct Indexed {
    columnar::Batch changes;
    columnar::Keys keys;
  };
  struct Place {
    size_t batch = 0;
    size_t row = 0;
  };

  // Ascending.
  Result<std::vector<int32_t>> changed_rows(const columnar::Batch& rows) const;

  std::vector<std::string> key_columns_;
  columnar::KeySieve sieve_;
  std::vector<Indexed> batches_;
  boost::unordered_flat_map<std::string_view, Place, std::hash<std::string_view>> last_change_;
  size_t memory_bytes_ = 0;
};

}  // namespace strom::scan
