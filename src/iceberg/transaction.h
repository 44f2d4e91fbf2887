// SnapshotTransaction: the Transaction of Iceberg tables. See columnar/lake_table.h for threads and errors.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <set>

#include "columnar/lake_table.h"
#include "iceberg/commit.h"

namespace strom::iceberg {

// What a table shares with its transactions.
struct TableState {
  TableHandle handle;
  MetadataPtr base;  // as of the last refresh, or of our last commit
  std::string owner = {};
};

class SnapshotTransaction final : public columnar::Transaction {
 public:
  // `buckets` may be empty if the transaction only appends.
  SnapshotTransaction(std::shared_ptr<TableState> table, Layout layout, Buckets buckets);

  Result<std::unique_ptr<columnar::BucketWriter>> write_bucket(const columnar::LakeBucket& bucket,
                                                               columnar::WriteMode mode) override;
  Status remove_all() override;
  Result<int64_t> commit(const std::string& offsets_path) override;

  // Instead of write_bucket(). Returns whether there is anything to commit.
  Result<bool> compact(const std::function<bool()>& stop);

 private:
  Result<Partition> partition_of(const columnar::LakeBucket& bucket) const;

  const std::shared_ptr<TableState> table_;
  PendingSnapshot pending_;
  StagedFiles staged_;
  std::mutex mutex_;  // guards the rest, and the changes of `pending_`
  Buckets untouched_;
  bool has_writers_ = false;
  size_t unfinished_ = 0;
};

}  // namespace strom::iceberg
