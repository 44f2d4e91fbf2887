// LogScanner: reads the log of a table, many buckets over many servers at a time. That of a primary-key table
// holds the changes of its rows (LogRows::decode_changes()); KvScanner reads the rows as they are.
//     auto scanner = co_await LogScanner::open(connection, {"fluss", "readings"}, {.columns = {"celsius"}},
//     deadline); while (true) {
//       auto batches = STROM_CO_TRY(co_await (*scanner)->poll(deadline));
//       for (const LogRows& batch : batches) use(STROM_CO_TRY(batch.decode()));
//       if ((*scanner)->finished()) break;
//     }
//     co_await (*scanner)->close();
// Records of one bucket come in their order; buckets are mixed. While batches are checked and the caller
// works on them, the next ones are on their way. A scan that follows uses fetch sessions if the servers have
// them, so quiet buckets cost nothing. Lives on: the connection's loop; LogRows may go to any
// thread. Upstream counterpart: client/table/scanner/log/LogScanner.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"
#include "client/log_rows.h"
#include "client/position.h"
#include "client/scan_totals.h"
#include "model/partition.h"
#include "model/table_info.h"
#include "rpc/messages/fetch_log.h"

namespace strom::client {

class RemoteStorage;

struct ScanOptions {
  std::vector<std::string> columns = {};      // in the order of the rows; empty: all of the newest schema
  std::vector<model::BucketId> buckets = {};  // empty: all
  model::PartitionSpec partitions = {};       // only those that match; empty: all
  // Only rows that match; made for the newest schema, as Admin::table() tells it. Servers leave out batches
  // by it that can't have any.
  std::optional<format::Predicate> filter = std::nullopt;
  Position from = Position::earliest();
  // Go on with what is appended later, in new partitions, too. Otherwise the scan ends at what was
  // acknowledged when it was opened.
  bool follow = false;
  bool check_crc = true;  // of batches that the server did not project

  async::Duration max_wait = std::chrono::milliseconds(500);  // of one request for new records
  int32_t request_bytes = 16 << 20;                     // of one answer; and so much may wait for poll()
  int32_t bucket_bytes = 1 << 20;                       // of one bucket in it
  async::Duration patience = std::chrono::minutes(2);   // for this long a bucket may fail; negative: never
  async::Duration discovery = std::chrono::seconds(5);  // how often new partitions are looked for

  // Buckets that start at these offsets instead of `from`, as LogScanner::positions() returned them.
  // kLogOffsetOutOfRange if a log no longer has its offset, or has not reached it.
  std::map<model::TableBucket, model::Offset> resume = {};
};

// The offsets [from, to) of one bucket.
struct BucketRange {
  model::TableBucket bucket;
  std::optional<std::string> partition;  // its name
  model::Offset from;
  model::Offset to;
};

class LogScanner {
 public:
  // kTableNotExist; kInvalidColumnProjection for a column that is not there, also one of the filter;
  // kUnknownTableOrBucket for such a bucket; kPartitionSpecInvalid, kTableNotPartitioned.
  static async::Task<Result<std::unique_ptr<LogScanner>>> open(Connection& connection, model::TablePath path,
                                                               ScanOptions options, async::Deadline deadline);
  // Reads only `range`, in the schema of `table`; the buckets, partitions and start of `options` are ignored.
  // kPartitionNotExists if the partition was dropped.
  static async::Task<Result<std::unique_ptr<LogScanner>>> open_range(Connection& connection,
                                                                     model::TableInfo table,
                                                                     ScanOptions options, BucketRange range,
                                                                     async::Deadline deadline);
  // Reads nothing but what add_range() names, in the schema of `table`. It discovers no partitions.
  static Result<std::unique_ptr<LogScanner>> open_empty(Connection& connection, model::TableInfo table,
                                                        ScanOptions options);
  ~LogScanner();

  // Adds a bucket that the scan does not have yet. kPartitionNotExists if its partition was dropped.
  async::Task<Status> add_range(BucketRange range, async::Deadline deadline);

  const model::TableInfo& table() const { return table_; }
  // Of the rows: the chosen columns.
  const std::vector<model::Column>& columns() const { return columns_; }
  const ScanTotals& totals() const { return totals_; }

  // The batches that have arrived; waits until there are some, or the scan is finished. Nothing when the
  // deadline passes. An error ends the scan: kLogOffsetOutOfRange when the records are no longer there.
  async::Task<Result<std::vector<LogRows>>> poll(async::Deadline deadline);
  // Why a bucket is being retried, if one is: the reason for a poll() that returned nothing.
  std::optional<Error> retrying() const;
  // Each bucket was read to its end and poll() gave all. Never with `follow`.
  bool finished() const;
  // Records that are still to be read, as far as it is known.
  int64_t left() const;
  // Which part of the records was read, likewise.
  double done() const;
  // For each bucket, the offset at which a scan would continue with the first record that poll() has not
  // returned. Buckets of dropped partitions, and those whose start is not known yet, are left out.
  std::map<model::TableBucket, model::Offset> positions() const;
  // The high watermark of each bucket whose leader has reported one, as of the latest response.
  std::map<model::TableBucket, model::Offset> high_watermarks() const;

  // Must run to its end before the scanner goes away.
  async::Task<void> close();

 private:
  struct Source;
  struct Bucket;
  struct Fetch;
  struct Arrived;
  LogScanner(Connection& connection, model::TableInfo table, ScanOptions options);

  Status choose_columns();
  async::Task<Status> add_sources(Position from, async::Deadline deadline);
  async::Task<Status> add_source(model::PhysicalTablePath path, Position from, async::Deadline deadline);
  void adopt(std::unique_ptr<Source> source);
  async::Task<void> discover();

  async::Task<void> run();
  async::Instant start_fetches();
  bool assign(Bucket& bucket, async::Instant now, async::Instant& wake);
  Fetch* idle_fetch(model::ServerId leader);
  void release(Fetch& fetch, Bucket& bucket);
  void release_moved(Fetch& fetch);
  static std::optional<model::ServerId> leader_of(const Bucket& bucket);
  async::Task<void> locate(Source* source);
  void want(Fetch& fetch, const Bucket& bucket) const;
  async::Task<void> fetch(Fetch* fetch);
  rpc::FetchLogRequest request_for(Fetch& fetch) const;
  async::Task<Result<rpc::FetchLogResponse>> ask(Fetch* fetch, rpc::FetchLogRequest request);
  async::Task<void> receive_all(Fetch* fetch, rpc::FetchLogResponse response);
  void settle(Fetch& fetch, Bucket& bucket, const Status& outcome);
  async::Task<void> close_sessions();
  async::Task<Status> receive(Bucket* bucket, rpc::FetchLogResponse::Bucket answer, bool projected);
  async::Task<Status> accept(Bucket* bucket, Slice records, bool projected);
  async::Task<void> download(Bucket* bucket);
  void retry(Bucket& bucket, const Error& error, bool projected);
  Result<std::vector<LogRows>> take_ready();
  Status check(const Arrived& arrived) const;
  async::Task<Result<std::shared_ptr<const RowMapping>>> mapping(model::SchemaId schema, bool projected);
  Result<model::Schema> needed_of(const model::Schema& written) const;
  void fail(const Error& error);
  void wake();

  Connection& connection_;
  const model::TableInfo table_;
  const ScanOptions options_;
  std::vector<model::Column> columns_;
  std::vector<int32_t> needed_;  // by the rows and the filter: positions in the table's row, ascending
  bool project_ = false;         // let the servers send only these
  std::optional<Slice> encoded_filter_;
  std::vector<std::unique_ptr<Source>> sources_;
  std::map<std::pair<model::SchemaId, bool>, std::shared_ptr<const RowMapping>> mappings_;
  std::vector<std::unique_ptr<Fetch>> fetches_;
  std::vector<Bucket*> unassigned_;         // in no Fetch: new, failing or downloading
  uint64_t placements_ = 0;                 // how often a source was located
  std::shared_ptr<RemoteStorage> storage_;  // null until the first download
  size_t open_downloads_ = 0;
  bool download_failed_ = false;
  std::vector<Arrived> ready_;
  size_t ready_bytes_ = 0;
  ScanTotals totals_;
  std::optional<Error> failed_;
  bool woken_ = false;
  async::TaskScope scope_;
  async::WaitList work_;     // for run()
  async::WaitList arrived_;  // for poll()
};

}  // namespace strom::client
