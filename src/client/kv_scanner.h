// KvScanner: reads the rows of a primary-key table as they are: those of each bucket at the moment when its
// turn comes. Rows come in no order that means something. Used as LogScanner, whose log goes on from there:
//     auto scanner = co_await KvScanner::open(connection, {"fluss", "orders"}, {.columns = {"state"}},
//     deadline); while (!(*scanner)->finished()) {
//       for (const KvRows& some : STROM_CO_TRY(co_await (*scanner)->poll(deadline)))
//       use(STROM_CO_TRY(some.decode()));
//     }
//     co_await (*scanner)->close();
// Lives on: the connection's loop; KvRows may go to any thread. Upstream counterparts:
// client/table/scanner/batch/{KvBatchScanner,LimitBatchScanner}.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/scan_totals.h"
#include "client/stored_rows.h"
#include "model/partition.h"
#include "model/table_bucket.h"

namespace strom::client {

struct KvScanOptions {
  std::vector<std::string> columns = {};      // in the order of the rows; empty: all of the newest schema
  std::vector<model::BucketId> buckets = {};  // empty: all
  model::PartitionSpec partitions = {};       // only those that match; empty: all
  std::optional<format::Predicate> filter =
      std::nullopt;  // made for the newest schema, as Admin::table() tells it
  // At most so many rows of each bucket, which come in one answer. Servers before Fluss 1.0 can't scan
  // otherwise.
  std::optional<int32_t> limit = std::nullopt;

  int32_t page_bytes = 4 << 20;  // of one answer
  size_t at_once = 4;            // buckets that are read at a time, at least 1
  async::Duration patience =
      std::chrono::minutes(2);  // for this long a bucket may fail before its first rows come
};

// Some rows of a bucket.
class KvRows {
 public:
  // Reads what its values are; kCorruptRecord. `batch` is one whole value batch.
  static Result<KvRows> make(model::TableBucket bucket, std::shared_ptr<const std::string> partition,
                             Slice batch);

  const model::TableBucket& bucket() const { return bucket_; }
  // The partition's name, or null for a table without partitions.
  const std::string* partition() const { return partition_.get(); }
  const std::vector<format::KvValue>& values() const { return values_; }  // before they are filtered
  const Slice& batch() const { return batch_; }
  // They have the schema of each value. Only rows that a scanner has returned have them.
  const RowMappings& mappings() const { return *mappings_; }

  // The rows that match, each with the chosen columns. kCorruptRecord.
  Result<std::vector<format::RowValue>> decode() const;

 private:
  friend class KvScanner;
  model::TableBucket bucket_;
  std::shared_ptr<const std::string> partition_;
  Slice batch_;
  std::vector<format::KvValue> values_;  // in batch_
  std::shared_ptr<const RowMappings> mappings_;
};

class KvScanner {
 public:
  // kTableNotExist, kNonPrimaryKeyTable; else as LogScanner::open().
  static async::Task<Result<std::unique_ptr<KvScanner>>> open(Connection& connection, model::TablePath path,
                                                              KvScanOptions options,
                                                              async::Deadline deadline);
  ~KvScanner();

  const model::TableInfo& table() const { return table_; }
  // Of the rows: the chosen columns.
  const std::vector<model::Column>& columns() const { return columns_; }
  const ScanTotals& totals() const { return totals_; }

  // The rows that have arrived; waits until there are some, or the scan is finished. Nothing when the
  // deadline passes. An error ends the scan: a bucket that moved to another server has to be read from its
  // beginning.
  async::Task<Result<std::vector<KvRows>>> poll(async::Deadline deadline);
  // All buckets were read and poll() gave all.
  bool finished() const { return ready_.empty() && read_ == buckets_.size(); }
  // Which part of the buckets was read.
  double done() const;
  // The changelog offset that follows a bucket's rows. Known once poll() has returned some of them, or the
  // scan is finished; never for a scan with a limit.
  std::optional<model::Offset> log_offset(const model::TableBucket& bucket) const;

  // Must run to its end before the scanner goes away.
  async::Task<void> close();

 private:
  struct Bucket;
  struct Page;
  KvScanner(Connection& connection, model::TableInfo table, std::vector<model::Column> columns,
            KvScanOptions options);

  async::Task<Status> add_buckets(async::Deadline deadline);
  async::Task<Status> add_buckets_of(model::PhysicalTablePath path, async::Deadline deadline);
  async::Task<void> work();
  async::Task<Status> read(const Bucket* bucket);
  async::Task<Result<Page>> first_page(const Bucket* bucket);
  async::Task<Result<Page>> ask_first(const Bucket* bucket, async::Deadline deadline);
  async::Task<Result<Page>> next_page(Page before);
  async::Task<void> give_up(Page last);
  async::Task<Status> take(const Bucket* bucket, Page* page);

  Connection& connection_;
  const model::TableInfo table_;
  const std::vector<model::Column> columns_;
  const KvScanOptions options_;
  StoredRows rows_;
  std::vector<std::unique_ptr<const Bucket>> buckets_;
  size_t begun_ = 0;  // buckets
  size_t read_ = 0;
  std::vector<KvRows> ready_;
  std::map<model::TableBucket, model::Offset> log_offsets_;
  ScanTotals totals_;
  std::optional<Error> failed_;
  async::TaskScope scope_;
  async::WaitList arrived_;  // for poll()
  async::WaitList taken_;    // for those who have more rows
};

}  // namespace strom::client
