#include "client/kv_scanner.h"

#include <algorithm>

#include "client/admin.h"
#include "client/kv_scanner_page.h"

namespace strom::client {

using async::Deadline;
using async::Task;

Result<KvRows> KvRows::make(model::TableBucket bucket, std::shared_ptr<const std::string> partition,
                            Slice batch) {
  KvRows rows;
  rows.bucket_ = bucket;
  rows.partition_ = std::move(partition);
  if (!batch.empty()) rows.values_ = STROM_TRY(format::parse_value_batch(batch.view()));
  rows.batch_ = std::move(batch);
  return rows;
}

Result<std::vector<format::RowValue>> KvRows::decode() const {
  std::vector<format::RowValue> rows;
  rows.reserve(values_.size());
  for (const format::KvValue& value : values_) {
    if (auto row = STROM_TRY(read_row(*mappings_, value))) rows.push_back(*std::move(row));
  }
  return rows;
}

Task<Result<std::unique_ptr<KvScanner>>> KvScanner::open(Connection& connection, model::TablePath path,
                                                         KvScanOptions options, Deadline deadline) {
  auto table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  if (!table.has_primary_key()) {
    co_return make_error(ErrorCode::kNonPrimaryKeyTable, "table {} has no primary key: scan its log instead",
                         path);
  }
  if (options.filter) STROM_CO_TRY(compared_columns(*options.filter, table));
  if (!options.partitions.entries.empty()) {
    STROM_CO_TRY(model::validate_partition_filter(path, table.partition_keys, options.partitions));
  }
  auto columns = STROM_CO_TRY(columns_of(table, options.columns));
  options.at_once = std::max<size_t>(options.at_once, 1);
  std::unique_ptr<KvScanner> scanner(
      new KvScanner(connection, std::move(table), std::move(columns), std::move(options)));
  STROM_CO_TRY(co_await scanner->add_buckets(deadline));
  const size_t workers = std::min(scanner->options_.at_once, scanner->buckets_.size());
  for (size_t i = 0; i < workers; ++i) scanner->scope_.spawn(scanner->work());
  co_return scanner;
}

KvScanner::KvScanner(Connection& connection, model::TableInfo table, std::vector<model::Column> columns,
                     KvScanOptions options)
    : connection_(connection),
      table_(std::move(table)),
      columns_(std::move(columns)),
      options_(std::move(options)),
      rows_(connection, table_, columns_, options_.filter),
      scope_(connection.loop()),
      arrived_(connection.loop()),
      taken_(connection.loop()) {}

KvScanner::~KvScanner() = default;

Task<Status> KvScanner::add_buckets(Deadline deadline) {
  if (!table_.is_partitioned()) co_return co_await add_buckets_of({table_.path, std::nullopt}, deadline);
  const auto partitions =
      STROM_CO_TRY(co_await Admin(connection_).list_partitions(table_.path, options_.partitions, deadline));
  for (const PartitionInfo& info : partitions) {
    Status added = co_await add_buckets_of({table_.path, info.partition.name()}, deadline);
    // Dropped since it was listed.
    if (!added.ok() && added.code() != ErrorCode::kPartitionNotExists) co_return added;
  }
  co_return Status();
}

Task<Status> KvScanner::add_buckets_of(model::PhysicalTablePath path, Deadline deadline) {
  const auto placement = STROM_CO_TRY(co_await connection_.placement(path, table_.table_id, deadline));
  std::shared_ptr<const std::string> partition;
  if (path.partition) partition = std::make_shared<const std::string>(*path.partition);
  std::vector<model::BucketId> chosen = options_.buckets;
  if (chosen.empty()) {
    for (int32_t i = 0; i < placement->bucket_count(); ++i) chosen.emplace_back(i);
  }
  for (const model::BucketId id : chosen) {
    if (id.value >= placement->bucket_count() && table_.is_rescaled()) continue;  // others may have it
    if (id.value < 0 || id.value >= placement->bucket_count()) {
      co_return make_error(ErrorCode::kUnknownTableOrBucket, "{} has buckets 0 to {}, found {}", path,
                           placement->bucket_count() - 1, id);
    }
    buckets_.push_back(std::make_unique<const Bucket>(Bucket{path, partition, id}));
  }
  co_return Status();
}

// One bucket after the other, as long as there are some.
Task<void> KvScanner::work() {
  while (!failed_ && begun_ < buckets_.size()) {
    const Bucket* bucket = buckets_[begun_++].get();
    const Status status = co_await read(bucket);
    if (status.ok()) {
      ++read_;
    } else if (!failed_) {
      failed_ = in_context(status.error(), "failed to read bucket {} of {}", bucket->id, bucket->path);
    }
    arrived_.notify_all();
    if (failed_) taken_.notify_all();  // the others end, too
  }
}

Task<Status> KvScanner::read(const Bucket* bucket) {
  auto first = co_await first_page(bucket);
  if (first.code() == ErrorCode::kPartitionNotExists) co_return Status();  // dropped since it was listed
  Page page = STROM_CO_TRY(std::move(first));
  if (page.log_offset) log_offsets_[page.bucket] = *page.log_offset;
  while (true) {
    Status taken = co_await take(bucket, &page);
    if (!page.more) co_return taken;
    if (!taken.ok()) {
      co_await give_up(std::move(page));
      co_return taken;
    }
    page = STROM_CO_TRY(co_await next_page(std::move(page)));
  }
}

// Waits while enough rows wait for poll().
Task<Status> KvScanner::take(const Bucket* bucket, Page* page) {
  const Deadline deadline = scope_.until_stopped();
  KvRows rows = STROM_CO_TRY(KvRows::make(page->bucket, bucket->partition, std::move(page->records)));
  for (const format::KvValue& value : rows.values_) {
    if (!rows_.knows(value.schema)) {
      STROM_CO_TRY(co_await rows_.learn(value.schema, connection_.attempt(deadline)));
    }
  }
  rows.mappings_ = rows_.mappings();
  while (!failed_ && ready_.size() >= options_.at_once) {
    if (co_await taken_.wait(deadline) != async::WaitResult::kReady) break;
  }
  if (scope_.stopping()) co_return make_error(ErrorCode::kNetwork, "the scan was closed");
  if (failed_) co_return *failed_;
  totals_.rows += rows.values_.size();
  totals_.bytes += rows.batch_.size();
  ++totals_.batches;
  if (!rows.values_.empty()) ready_.push_back(std::move(rows));
  arrived_.notify_all();
  co_return Status();
}

Task<Result<std::vector<KvRows>>> KvScanner::poll(Deadline deadline) {
  while (ready_.empty() && !failed_ && !finished()) {
    if (co_await arrived_.wait(deadline) != async::WaitResult::kReady) co_return std::vector<KvRows>();
  }
  if (ready_.empty() && failed_) co_return *failed_;
  taken_.notify_all();
  co_return std::exchange(ready_, {});
}

double KvScanner::done() const {
  return buckets_.empty() ? 1 : static_cast<double>(read_) / static_cast<double>(buckets_.size());
}

std::optional<model::Offset> KvScanner::log_offset(const model::TableBucket& bucket) const {
  const auto found = log_offsets_.find(bucket);
  return found == log_offsets_.end() ? std::nullopt : std::optional(found->second);
}

Task<void> KvScanner::close() {
  if (!failed_) failed_ = make_error(ErrorCode::kNetwork, "the scan of {} was closed", table_.path);
  arrived_.notify_all();
  co_await scope_.stop();
}

}  // namespace strom::client
