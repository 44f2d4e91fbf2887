// BadRows: the log batches that cannot be decoded and the rows that the lake cannot store, which a repair
// sets aside so that tiering can go on. Blocks; one thread.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "async/disk.h"
#include "client/log_rows.h"
#include "tier/lake_rows.h"

namespace strom::tier {

class BadRows {
 public:
  static constexpr size_t kMaxFindings = 1000;

  // `table` outlives it.
  explicit BadRows(const model::TableInfo& table) : table_(table) {}

  // Both fail at kMaxFindings.
  Status add_batch(const client::LogRows& rows, const Error& error);
  // Finds the rows for which `attempt` fails with kCorruptRecord, by bisection.
  Status probe(const columnar::Batch& changes, const RowConsumer& attempt);
  // Without the rows that probe() has found.
  Result<columnar::Batch> without_bad_rows(const columnar::Batch& changes) const;

  int64_t rows() const;
  // One line for each batch and row.
  std::vector<std::string> descriptions() const;
  // Writes each batch as a log segment and each row as an Arrow file, durably.
  Status save(async::Disk& disk, const std::string& directory) const;

 private:
  struct Finding {
    std::string description;
    int64_t rows = 0;
    Buffer content;
  };
  Status add(std::string file, Finding finding);

  const model::TableInfo& table_;
  std::map<std::string, Finding> findings_;  // by the path of its file, below the directory
  std::set<uint64_t> hashes_;                // of the rows that probe() has found
};

}  // namespace strom::tier
