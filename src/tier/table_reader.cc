#include "tier/table_reader.h"

#include <algorithm>
#include <deque>
#include <set>

#include <arrow/record_batch.h>

#include "async/run_blocking.h"
#include "client/admin.h"
#include "client/kv_scanner.h"
#include "client/log_scanner.h"
#include "client/row_router.h"
#include "client/table_offsets.h"
#include "columnar/arrow_status.h"
#include "tier/batch_decoder.h"

namespace strom::tier {

using async::Deadline;
using async::Task;
using columnar::Batch;

namespace {

constexpr int32_t kFetchBytes = 1 << 20;
constexpr size_t kDecodedBytes = size_t{2} << 20;  // of one batch of a stream, unless a log batch is larger
constexpr async::Duration kPatience = std::chrono::seconds(30);  // for an unavailable bucket
constexpr async::Duration kIdlePoll = std::chrono::milliseconds(200);

std::vector<std::string> names_of(const std::vector<model::Column>& columns) {
  std::vector<std::string> names;
  names.reserve(columns.size());
  for (const model::Column& column : columns) names.push_back(column.name);
  return names;
}

// Leaves out the partitions that were dropped since they were listed.
Status add_buckets(client::Connection& connection, model::TableId table,
                   const std::vector<client::ListedPartition>& partitions, async::Duration patience,
                   client::OffsetListing how, std::vector<SourceBucket>& buckets) {
  std::map<model::TableBucket, model::LeaderEpoch> loss_epochs;
  how.loss_epochs = &loss_epochs;
  std::map<model::TableBucket, client::CountedRows> row_counts;
  how.row_counts = &row_counts;
  std::map<model::TableBucket, client::SourceMarks> marks;
  how.source_marks = &marks;
  std::map<model::TableBucket, int64_t> refills;
  how.refills = &refills;
  const auto offsets = STROM_TRY(async::run_blocking(connection.loop(), [&] {
    return client::list_table_offsets(connection, table, partitions, patience, how);
  }));
  for (size_t i = 0; i < partitions.size(); ++i) {
    model::TableBucket id{table, partitions[i].id, model::BucketId(0)};
    for (const auto& [start, end] : offsets[i]) {
      buckets.push_back(
          {id, partitions[i].path.partition, start, end, static_cast<int32_t>(offsets[i].size())});
      if (const auto told = loss_epochs.find(id); told != loss_epochs.end())
        buckets.back().loss_epoch = told->second;
      if (const auto told = row_counts.find(id); told != row_counts.end()) buckets.back().rows = told->second;
      if (const auto told = marks.find(id); told != marks.end()) buckets.back().source_end = told->second.end;
      if (const auto told = refills.find(id); told != refills.end()) buckets.back().refills = told->second;
      ++id.bucket.value;
    }
  }
  return {};
}

// Owns a scanner of the connection's loop from another thread.
template <class Scanner, class Rows>
class ScannerHandle {
 public:
  ScannerHandle(async::EventLoop& loop, std::unique_ptr<Scanner> scanner)
      : loop_(loop), scanner_(std::move(scanner)) {}
  ScannerHandle(const ScannerHandle&) = delete;
  ~ScannerHandle() {
    async::run_blocking(loop_, [this] { return close(); });
  }

  // Waits a short while for rows. Sets finished() with the last ones.
  Result<std::vector<Rows>> poll() {
    return async::run_blocking(loop_, [this] { return poll_on_loop(); });
  }
  bool finished() const { return finished_; }

 private:
  Task<Result<std::vector<Rows>>> poll_on_loop() {
    auto rows = co_await scanner_->poll(Deadline::after(loop_, kIdlePoll));
    finished_ = rows.ok() && scanner_->finished();
    co_return rows;
  }
  Task<void> close() {
    co_await scanner_->close();
    scanner_.reset();
  }

  async::EventLoop& loop_;
  std::unique_ptr<Scanner> scanner_;
  bool finished_ = false;
};

// Decodes what a scanner returns into batches of a bounded size.
template <class Scanner, class Rows, class Decode>
columnar::BatchStream stream_of(std::unique_ptr<ScannerHandle<Scanner, Rows>> scanner,
                                std::vector<Rows> first, columnar::SchemaPtr schema, Decode decode) {
  return [scanner = std::move(scanner), waiting = std::deque<Rows>(first.begin(), first.end()),
          schema = std::move(schema), decode = std::move(decode)]() mutable -> Result<Batch> {
    if (waiting.empty() && !scanner->finished()) {
      for (Rows& rows : STROM_TRY(scanner->poll())) waiting.push_back(std::move(rows));
    }
    if (waiting.empty()) {
      return scanner->finished() ? Batch() : columnar::from_arrow(arrow::RecordBatch::MakeEmpty(schema));
    }
    std::vector<Batch> batches;
    for (size_t bytes = 0; bytes < kDecodedBytes && !waiting.empty(); waiting.pop_front()) {
      batches.push_back(STROM_TRY(decode(waiting.front())));
      bytes += columnar::memory_of(*batches.back());
    }
    return columnar::concatenate(batches);
  };
}

}  // namespace

TableReader::TableReader(client::Connection& connection, model::TableInfo table,
                         std::vector<model::Column> columns, std::optional<Millis> timeout)
    : connection_(connection),
      table_(std::move(table)),
      columns_(std::move(columns)),
      schema_(columnar::change_schema(columns_)),
      patience_(timeout ? std::min<async::Duration>(*timeout, kPatience) : kPatience) {}

Result<std::vector<SourceBucket>> TableReader::buckets(const std::function<bool(const std::string&)>& wanted,
                                                       const client::BucketFilter& asked,
                                                       PartitionIds* others) const {
  std::vector<SourceBucket> all;
  if (!table_.is_partitioned()) {
    STROM_TRY(add_buckets(connection_, table_.table_id, {{{table_.path, std::nullopt}, std::nullopt}},
                          patience_, {asked, on_wait_}, all));
    // A leader may not have heard of a refill's cut yet.
    for (SourceBucket& bucket : all) {
      const model::StartOffsets& starts = table_.options.topic.start_offsets;
      if (table_.refill.count > 0 && starts.contains(bucket.id.bucket))
        bucket.start = std::min(std::max(bucket.start, starts.at(bucket.id.bucket)), bucket.end);
    }
    return all;
  }
  async::EventLoop& loop = connection_.loop();
  client::Admin admin(connection_);
  const auto select = [&](const std::vector<client::PartitionInfo>& infos) {
    std::vector<client::ListedPartition> selected;
    for (const client::PartitionInfo& info : infos) {
      std::string name = info.partition.name();
      if (!wanted || wanted(name)) {
        selected.push_back({{table_.path, std::move(name)}, info.id});
      } else if (others != nullptr) {
        (*others)[name] = info.id;
      }
    }
    return selected;
  };
  auto partitions = select(STROM_TRY(async::run_blocking(
      loop, [&] { return admin.list_all_partitions(table_.path, Deadline::after(loop, patience_)); })));
  const auto historical = std::ranges::find_if(partitions, [](const client::ListedPartition& partition) {
    return partition.path.partition == model::kHistoricalPartition;
  });
  if (historical != partitions.end()) {
    // In this order, no partition is listed for which the historical one has rows.
    STROM_TRY(add_buckets(connection_, table_.table_id, {*historical}, patience_, {asked, on_wait_}, all));
    partitions = select(STROM_TRY(async::run_blocking(
        loop, [&] { return admin.list_partitions(table_.path, {}, Deadline::after(loop, patience_)); })));
  }
  STROM_TRY(add_buckets(connection_, table_.table_id, partitions, patience_, {asked, on_wait_}, all));
  return all;
}

Result<std::vector<SourceBucket>> TableReader::list_again(const std::vector<SourceBucket>& buckets) const {
  std::vector<client::ListedPartition> partitions;
  std::set<std::optional<model::PartitionId>> seen;
  std::set<std::pair<int32_t, int32_t>> numbers;
  for (const SourceBucket& bucket : buckets) {
    if (seen.insert(bucket.id.partition).second)
      partitions.push_back({{table_.path, bucket.partition}, bucket.id.partition});
    numbers.emplace(bucket.id.bucket.value, bucket.bucket_count);
  }
  std::vector<SourceBucket> listed;
  const auto asked = [&](int32_t bucket, int32_t count) { return numbers.contains({bucket, count}); };
  STROM_TRY(add_buckets(connection_, table_.table_id, partitions, patience_, {asked}, listed));
  return listed;
}

Result<std::map<model::TableBucket, model::Offset>> TableReader::ends(
    const std::vector<SourceBucket>& buckets) const {
  const std::vector<SourceBucket> listed = STROM_TRY(list_again(buckets));
  std::map<model::TableBucket, model::Offset> found;
  std::map<model::TableBucket, std::optional<model::LeaderEpoch>> losses;
  for (const SourceBucket& bucket : listed) {
    found[bucket.id] = bucket.end;
    losses[bucket.id] = bucket.loss_epoch;
  }
  for (const SourceBucket& bucket : buckets) {
    if (bucket.loss_epoch && losses[bucket.id] > bucket.loss_epoch) {
      return make_error(ErrorCode::kFencedLeaderEpoch, "bucket {} of {} has accepted a loss during the scan",
                        bucket.id, table_.path);
    }
    if (found.contains(bucket.id)) continue;
    return make_error(ErrorCode::kPartitionNotExists, "bucket {} of {} was dropped during the scan",
                      bucket.id, table_.path);
  }
  return found;
}

Result<columnar::BatchStream> TableReader::read_log(const SourceBucket& bucket, model::Offset from,
                                                    std::optional<model::Offset> to,
                                                    Undecodable undecodable) const {
  async::EventLoop& loop = connection_.loop();
  client::ScanOptions options{.columns = names_of(columns_),
                              .follow = !to.has_value(),
                              .request_bytes = 2 * kFetchBytes,
                              .bucket_bytes = kFetchBytes,
                              .patience = patience_};
  auto scanner = STROM_TRY(async::run_blocking(loop, [&] {
    return client::LogScanner::open_range(
        connection_, table_, std::move(options),
        {bucket.id, bucket.partition, from, to.value_or(model::Offset(INT64_MAX))},
        Deadline::after(loop, patience_));
  }));
  return stream_of(
      std::make_unique<ScannerHandle<client::LogScanner, client::LogRows>>(loop, std::move(scanner)), {},
      schema_,
      [columns = columns_, schema = schema_,
       undecodable = std::move(undecodable)](const client::LogRows& rows) -> Result<Batch> {
        auto batch = decode_log_rows(rows, columns, schema);
        if (batch.ok()) return batch;
        if (undecodable) {
          STROM_TRY(undecodable(rows, batch.error()));
          return columnar::from_arrow(arrow::RecordBatch::MakeEmpty(schema));
        }
        return in_context(batch.error(), "cannot decode the batch at offset {}", rows.first_offset());
      });
}

Result<BucketState> TableReader::read_state(const SourceBucket& bucket) const {
  async::EventLoop& loop = connection_.loop();
  client::KvScanOptions options{.columns = names_of(columns_),
                                .buckets = {bucket.id.bucket},
                                .page_bytes = kFetchBytes,
                                .at_once = 1,
                                .patience = patience_};
  if (bucket.partition) {
    options.partitions =
        STROM_TRY(model::ResolvedPartition::from_name(table_.partition_keys, *bucket.partition)).spec();
  }
  auto opened = STROM_TRY(async::run_blocking(loop, [&] {
    return client::KvScanner::open(connection_, table_.path, std::move(options),
                                   Deadline::after(loop, patience_));
  }));
  const client::KvScanner& source = *opened;
  auto scanner = std::make_unique<ScannerHandle<client::KvScanner, client::KvRows>>(loop, std::move(opened));
  STROM_TRY(check_same_columns(source.columns(), columns_));
  std::vector<client::KvRows> first;
  while (first.empty() && !scanner->finished()) first = STROM_TRY(scanner->poll());
  // Recorded before the first page is handed over, and never changed.
  const std::optional<model::Offset> offset = source.log_offset(bucket.id);
  if (!offset) {
    return make_error(ErrorCode::kPartitionNotExists, "bucket {} of {} was dropped during the scan",
                      bucket.id, table_.path);
  }
  return BucketState{*offset, stream_of(std::move(scanner), std::move(first), schema_,
                                        [columns = columns_, schema = schema_](const client::KvRows& rows) {
                                          return decode_kv_rows(rows, columns, schema);
                                        })};
}

Status check_same_columns(const std::vector<model::Column>& found, const std::vector<model::Column>& wanted) {
  for (size_t i = 0; i < wanted.size(); ++i) {
    if (i >= found.size() || found[i].id != wanted[i].id || found[i].type != wanted[i].type)
      return make_error(ErrorCode::kInvalidColumnProjection, "column {} has changed", wanted[i].name);
  }
  return {};
}

Result<std::string> partition_name(const model::TableInfo& table, const std::vector<format::Value>& values) {
  format::RowValue row;
  row.fields.resize(table.schema.columns().size());
  for (size_t i = 0; i < values.size() && i < table.partition_keys.size(); ++i) {
    row.fields[table.schema.index_of(table.partition_keys[i]).value()] = values[i];
  }
  return STROM_TRY(client::RowRouter::make(table)).partition(row);
}

}  // namespace strom::tier
