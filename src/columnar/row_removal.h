// RowRemoval: which rows LakeTable::remove_rows() takes out of a lake table's files. The functions are called
// on its thread. Reasons: docs/decisions/0092-removals-from-the-lake.md.
#pragma once

#include "columnar/lake_table.h"

namespace strom::columnar {

struct RowRemoval {
  // Which rows of a partition match. With kAll, they are all removed too.
  enum class Scope : uint8_t { kNone, kSome, kAll };
  // Returns one value per row. The batch has at least `columns`, in any types that conform() accepts.
  using RowTest = std::function<Result<std::vector<bool>>(const Batch&)>;

  std::function<Scope(const std::vector<format::Value>& partition)> scope;
  std::vector<ColumnRange> ranges = {};   // Every matching row is within them.
  std::vector<std::string> columns = {};  // There is at least one if any partition has Scope::kSome.
  // A file is rewritten if it has a matching row, even a deleted or superseded one.
  RowTest matches = {};
  // Those of the matching rows that go although they are current.
  RowTest removes = {};
  // Of a primary-key table: if one version of a key matches, all do.
  bool is_by_key = false;
  std::function<Status()> keep_going = [] { return Status(); };  // called for each batch
};

struct PendingRemoval {
  std::unique_ptr<Transaction> transaction;
  int64_t rows = 0;  // the current rows that it removes
};

}  // namespace strom::columnar
