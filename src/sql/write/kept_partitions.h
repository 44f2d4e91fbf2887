// KeptPartitions: the dropped partitions and replaced rows that an undo could bring back when a statement
// began. The coordinator deletes those that may have rows which the statement erases. Lives on: the
// statement's thread.
#pragma once

#include <vector>

#include "client/replacements.h"
#include "sql/write/write_control.h"

namespace strom::sql {

class KeptPartitions {
 public:
  // The references outlive it. Unless `erases` is set, it asks nothing and knows of none.
  KeptPartitions(const scan::Source& source, const model::TableInfo& table, bool erases);

  // Returns whether an undo or a refill may have brought rows back since. It waits until they are there.
  Result<bool> has_any_returned() const;
  // Tells the user which changes can no longer be undone.
  void warn_of_deleted() const;

 private:
  // Returns none if the servers keep none.
  std::vector<client::Replacement> list() const;

  const scan::Source& source_;
  const model::TableInfo& table_;
  std::vector<client::Replacement> before_;
  std::optional<int64_t> refills_;  // the table's count
};

}  // namespace strom::sql
