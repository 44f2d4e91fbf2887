#include "client/log_scanner.h"

#include <algorithm>

#include "client/admin.h"
#include "client/log_scanner_source.h"
#include "client/predicate_message.h"
#include "format/log_batch.h"
#include "rpc/yield.h"

namespace strom::client {

using async::Deadline;
using async::Task;

Task<Result<std::unique_ptr<LogScanner>>> LogScanner::open(Connection& connection, model::TablePath path,
                                                           ScanOptions options, Deadline deadline) {
  auto table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  if (!options.partitions.entries.empty()) {
    STROM_CO_TRY(model::validate_partition_filter(path, table.partition_keys, options.partitions));
  }
  std::unique_ptr<LogScanner> scanner(new LogScanner(connection, std::move(table), std::move(options)));
  STROM_CO_TRY(scanner->choose_columns());
  STROM_CO_TRY(co_await scanner->add_sources(scanner->options_.from, deadline));
  scanner->scope_.spawn(scanner->run());
  if (scanner->options_.follow && scanner->table_.is_partitioned()) {
    scanner->scope_.spawn(scanner->discover());
  }
  co_return scanner;
}

Task<Result<std::unique_ptr<LogScanner>>> LogScanner::open_range(Connection& connection,
                                                                 model::TableInfo table, ScanOptions options,
                                                                 BucketRange range, Deadline deadline) {
  std::unique_ptr<LogScanner> scanner(new LogScanner(connection, std::move(table), std::move(options)));
  STROM_CO_TRY(scanner->choose_columns());
  STROM_CO_TRY(co_await scanner->add_range(std::move(range), deadline));
  scanner->scope_.spawn(scanner->run());
  co_return scanner;
}

Result<std::unique_ptr<LogScanner>> LogScanner::open_empty(Connection& connection, model::TableInfo table,
                                                           ScanOptions options) {
  std::unique_ptr<LogScanner> scanner(new LogScanner(connection, std::move(table), std::move(options)));
  STROM_TRY(scanner->choose_columns());
  scanner->scope_.spawn(scanner->run());
  return scanner;
}

Task<Status> LogScanner::add_range(BucketRange range, Deadline deadline) {
  auto source = std::make_unique<Source>(Source{.path = {table_.path, range.partition}});
  if (range.partition) source->partition = std::make_shared<const std::string>(*range.partition);
  source->placement = STROM_CO_TRY(co_await connection_.placement(source->path, table_.table_id, deadline));
  if (source->placement->partition != range.bucket.partition) {
    co_return make_error(ErrorCode::kPartitionNotExists, "{} was dropped and recreated", source->path);
  }
  source->bucket_count = source->placement->bucket_count();
  source->buckets.push_back(
      std::make_unique<Bucket>(Bucket{.source = *source,
                                      .key = range.bucket,
                                      .next = range.from,
                                      .end = range.to,
                                      .backoff = Backoff(connection_.options().retry)}));
  adopt(std::move(source));
  wake();
  co_return Status();
}

LogScanner::LogScanner(Connection& connection, model::TableInfo table, ScanOptions options)
    : connection_(connection),
      table_(std::move(table)),
      options_(std::move(options)),
      scope_(connection.loop()),
      work_(connection.loop()),
      arrived_(connection.loop()) {}

LogScanner::~LogScanner() = default;

Status LogScanner::choose_columns() {
  const bool arrow = table_.options.log_format == model::LogFormat::kArrow;
  if (options_.filter) {
    needed_ = STROM_TRY(compared_columns(*options_.filter, table_));
    if (arrow) encoded_filter_ = encode_predicate(*options_.filter, table_.schema);
  }
  columns_ = STROM_TRY(columns_of(table_, options_.columns));
  if (options_.columns.empty()) return {};
  for (const std::string& name : options_.columns) {
    needed_.push_back(static_cast<int32_t>(table_.schema.index_of(name).value()));
  }
  std::ranges::sort(needed_);
  const auto repeated = std::ranges::unique(needed_);
  needed_.erase(repeated.begin(), repeated.end());
  project_ = arrow && needed_.size() < table_.schema.columns().size();
  return {};
}

// All partitions that match and are not known yet.
Task<Status> LogScanner::add_sources(Position from, Deadline deadline) {
  if (!table_.is_partitioned()) co_return co_await add_source({table_.path, std::nullopt}, from, deadline);
  auto partitions =
      STROM_CO_TRY(co_await Admin(connection_).list_partitions(table_.path, options_.partitions, deadline));
  for (const PartitionInfo& info : partitions) {
    const std::string name = info.partition.name();
    const bool known = std::ranges::any_of(
        sources_, [&](const auto& source) { return !source->gone && source->path.partition == name; });
    if (known) continue;
    Status added = co_await add_source({table_.path, name}, from, deadline);
    // Dropped since it was listed.
    if (!added.ok() && added.code() != ErrorCode::kPartitionNotExists) co_return added;
  }
  co_return Status();
}

Task<Status> LogScanner::add_source(model::PhysicalTablePath path, Position from, Deadline deadline) {
  Admin admin(connection_);
  const auto ends = STROM_CO_TRY(co_await admin.offsets(path, Position::latest(), deadline));
  auto starts = co_await admin.offsets(path, from, deadline);
  if (starts.code() == ErrorCode::kInvalidTimestamp) starts = ends;  // a time that has not come yet
  if (!starts.ok()) co_return std::move(starts).error();
  auto source = std::make_unique<Source>(Source{.path = path});
  if (path.partition) source->partition = std::make_shared<const std::string>(*path.partition);
  source->placement =
      STROM_CO_TRY(co_await connection_.metadata().placement(path, table_.table_id, deadline));

  std::vector<model::BucketId> chosen = options_.buckets;
  if (chosen.empty()) {
    for (size_t i = 0; i < ends.size(); ++i) chosen.emplace_back(static_cast<int32_t>(i));
  }
  for (const model::BucketId id : chosen) {
    const auto index = static_cast<size_t>(id.value);
    if (id.value >= 0 && index >= ends.size() && table_.is_rescaled()) continue;  // others may have it
    if (index >= ends.size()) {
      co_return make_error(ErrorCode::kUnknownTableOrBucket, "{} has buckets 0 to {}, found {}", path,
                           ends.size() - 1, id);
    }
    source->buckets.push_back(
        std::make_unique<Bucket>(Bucket{.source = *source,
                                        .key = source->placement->bucket(id),
                                        .next = starts->at(index),
                                        .end = options_.follow ? model::Offset(INT64_MAX) : ends[index],
                                        .from_earliest = from.kind == Position::Kind::kEarliest,
                                        .backoff = Backoff(connection_.options().retry)}));
    Bucket& bucket = *source->buckets.back();
    const auto resumed = options_.resume.find(bucket.key);
    if (resumed == options_.resume.end()) continue;
    if (resumed->second > ends[index]) {
      co_return unreadable(path, id, resumed->second,
                           make_error(ErrorCode::kLogOffsetOutOfRange, "the log ends at {}", ends[index]));
    }
    bucket.next = resumed->second;
    bucket.from_earliest = false;
  }
  // An undo may have brought the partition back. The scan then continues where it was.
  for (const auto& earlier : sources_) {
    if (!earlier->gone || earlier->path != path) continue;
    for (size_t i = 0; i < std::min(earlier->buckets.size(), source->buckets.size()); ++i) {
      const Bucket& read = *earlier->buckets[i];
      Bucket& bucket = *source->buckets[i];
      if (read.key != bucket.key || read.from_earliest) continue;
      bucket.next = std::min(read.next, ends[static_cast<size_t>(bucket.key.bucket.value)]);
      bucket.from_earliest = false;
    }
  }
  source->bucket_count = source->placement->bucket_count();
  adopt(std::move(source));
  co_return Status();
}

void LogScanner::adopt(std::unique_ptr<Source> source) {
  for (const auto& bucket : source->buckets) unassigned_.push_back(bucket.get());
  sources_.push_back(std::move(source));
}

// Partitions that come while the log is followed.
Task<void> LogScanner::discover() {
  while (co_await connection_.pause(options_.discovery, scope_.until_stopped())) {
    const Deadline deadline = scope_.deadline_after(connection_.options().request_timeout);
    const Status added = co_await add_sources(Position::earliest(), deadline);
    if (!added.ok() && !may_pass(added.code())) co_return fail(added.error());
    wake();
  }
}

Task<Result<std::vector<LogRows>>> LogScanner::poll(Deadline deadline) {
  while (ready_.empty() && !failed_ && !finished()) {
    if (co_await arrived_.wait(deadline) != async::WaitResult::kReady) co_return std::vector<LogRows>();
  }
  co_await rpc::Yield{connection_.loop()};  // requests for the next ones leave before these are checked
  if (ready_.empty() && failed_) co_return *failed_;
  co_return take_ready();
}

// Up to a damaged batch, which stays: the next call meets it first.
Result<std::vector<LogRows>> LogScanner::take_ready() {
  std::vector<LogRows> taken;
  taken.reserve(ready_.size());
  Status intact;
  for (Arrived& arrived : ready_) {
    intact = check(arrived);
    if (!intact.ok()) break;
    ready_bytes_ -= arrived.rows.batch().size();
    taken.push_back(std::move(arrived.rows));
  }
  if (!intact.ok()) fail(intact.error());  // nothing more is needed
  if (taken.empty() && !intact.ok()) return intact.error();
  ready_.erase(ready_.begin(), ready_.begin() + std::ssize(taken));
  wake();
  return taken;
}

Status LogScanner::check(const Arrived& arrived) const {
  if (!arrived.check_crc) return {};
  const auto batch = STROM_TRY(format::LogBatchView::parse(arrived.rows.batch().view()));
  const Status intact = batch.check_crc();
  if (intact.ok()) return {};
  model::PhysicalTablePath path{table_.path, std::nullopt};
  if (arrived.rows.partition() != nullptr) path.partition = *arrived.rows.partition();
  return unreadable(path, arrived.rows.bucket().bucket, batch.base_offset(), intact.error());
}

bool LogScanner::finished() const {
  if (!ready_.empty() || options_.follow) return false;
  return std::ranges::all_of(sources_, [](const auto& source) {
    return std::ranges::all_of(source->buckets, [](const auto& bucket) { return bucket->done(); });
  });
}

double LogScanner::done() const {
  const auto read = static_cast<double>(totals_.rows);
  return read / std::max(1.0, read + static_cast<double>(left()));
}

int64_t LogScanner::left() const {
  int64_t left = 0;
  for (const auto& source : sources_) {
    for (const auto& bucket : source->buckets) {
      if (!options_.follow)
        left += std::max(int64_t{0}, bucket->end - std::max(bucket->next, model::Offset(0)));
    }
  }
  return left;
}

std::map<model::TableBucket, model::Offset> LogScanner::positions() const {
  std::map<model::TableBucket, model::Offset> positions;
  for (const auto& source : sources_) {
    for (const auto& bucket : source->buckets) {
      // The last batch may reach past the end of the scan.
      if (!source->gone && bucket->next >= model::Offset(0))
        positions[bucket->key] = std::min(bucket->next, bucket->end);
    }
  }
  for (const Arrived& arrived : ready_) {
    const auto position = positions.find(arrived.rows.bucket());
    if (position != positions.end())
      position->second = std::min(position->second, arrived.rows.first_offset());
  }
  return positions;
}

std::map<model::TableBucket, model::Offset> LogScanner::high_watermarks() const {
  std::map<model::TableBucket, model::Offset> ends;
  for (const auto& source : sources_) {
    for (const auto& bucket : source->buckets) {
      if (bucket->high_watermark) ends[bucket->key] = *bucket->high_watermark;
    }
  }
  return ends;
}

Task<void> LogScanner::close() {
  if (!failed_) failed_ = make_error(ErrorCode::kNetwork, "the scan of {} was closed", table_.path);
  arrived_.notify_all();
  co_await scope_.stop();
  co_await close_sessions();
}

void LogScanner::fail(const Error& error) {
  if (!failed_) failed_ = error;
  arrived_.notify_all();
  wake();
}

void LogScanner::wake() {
  woken_ = true;
  work_.notify_all();
}

}  // namespace strom::client
