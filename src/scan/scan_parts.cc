#include "scan/scan_parts.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/builder.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>

#include "client/row_mapping.h"
#include "columnar/arrow_status.h"
#include "columnar/split_files.h"
#include "format/change_type.h"
#include "scan/cut_reads.h"
#include "scan/index_scan.h"
#include "scan/pruning.h"
#include "scan/refill_view.h"
#include "tier/historical_rows.h"

namespace strom::scan {

using columnar::Batch;
using columnar::BatchStream;
using columnar::from_arrow;
using columnar::kBucketColumn;
using columnar::kChangeColumn;
using columnar::kOffsetColumn;
using columnar::kTimestampColumn;
using model::Offset;
using ArrayPtr = std::shared_ptr<arrow::Array>;

namespace {

bool is_system_column(const model::TableInfo& table, std::string_view name) {
  const bool system =
      name == kBucketColumn || name == kOffsetColumn || name == kTimestampColumn || name == kChangeColumn;
  return system && table.schema.find(name) == nullptr;
}

void add_once(std::vector<std::string>& names, const std::string& name) {
  if (std::ranges::find(names, name) == names.end()) names.push_back(name);
}

// System columns are nullable here, unlike in a change batch.
columnar::SchemaPtr schema_of(const model::TableInfo& table, const std::vector<std::string>& names) {
  const columnar::SchemaPtr own = columnar::row_schema(table.schema.columns());
  const columnar::SchemaPtr system = columnar::change_schema({});
  arrow::FieldVector fields;
  for (const std::string& name : names) {
    fields.push_back(is_system_column(table, name)
                         ? system->GetFieldByName(name)->WithNullable(name != kChangeColumn)
                         : own->GetFieldByName(name));
  }
  return arrow::schema(std::move(fields));
}

Status validate_selection(const ScanRequest& request) {
  const model::TableInfo& table = request.table;
  for (const int32_t bucket : request.buckets) {
    if (bucket >= 0 && (bucket < table.bucket_count || table.is_rescaled())) continue;
    return make_error(ErrorCode::kUnknownTableOrBucket, "{} has buckets 0 to {}, found {}", table.path,
                      table.bucket_count - 1, bucket);
  }
  if (request.partitions.entries.empty()) return {};
  if (!table.is_partitioned()) {
    return make_error(ErrorCode::kTableNotPartitioned, "table {} is not partitioned", table.path);
  }
  return model::validate_partition_filter(table.path, table.partition_keys, request.partitions);
}

// Offsets and timestamps of rows from a KV store are -1.
Result<ArrayPtr> null_if_negative(const ArrayPtr& array) {
  const auto* values = array->data()->GetValues<int64_t>(1);
  if (std::none_of(values, values + array->length(), [](int64_t value) { return value < 0; })) return array;
  arrow::Int64Builder builder;
  for (int64_t row = 0; row < array->length(); ++row) {
    const bool known = array->IsValid(row) && values[row] >= 0;
    STROM_TRY(from_arrow(known ? builder.Append(values[row]) : builder.AppendNull()));
  }
  return from_arrow(STROM_TRY(from_arrow(builder.Finish()))->View(array->type()));
}

std::vector<std::string> columns_of_filter(const LakeRowFilter& filter, int32_t bucket) {
  std::vector<std::string> names;
  const bool by_bucket = !filter.first_offset_by_bucket.empty() || !filter.end_offset_by_bucket.empty();
  if (bucket < 0 && (by_bucket || !filter.buckets.empty())) names.emplace_back(kBucketColumn);
  if (by_bucket || filter.first_offset) names.emplace_back(kOffsetColumn);
  if (filter.first_timestamp) names.emplace_back(kTimestampColumn);
  return names;
}

Result<Batch> filter_lake_rows(const Batch& batch, const LakeRowFilter& filter, int32_t split_bucket) {
  const int32_t* buckets = nullptr;
  const int64_t* offsets = nullptr;
  const int64_t* timestamps = nullptr;
  for (const std::string& name : columns_of_filter(filter, split_bucket)) {
    const ArrayPtr column = batch->GetColumnByName(name);
    if (column->null_count() > 0) {
      return make_error(ErrorCode::kInvalidTable,
                        "the lake table has no column {}, which this bucket or start position requires; "
                        "use --no-lake to read only what the servers hold",
                        name);
    }
    if (name == kBucketColumn) buckets = column->data()->GetValues<int32_t>(1);
    if (name == kOffsetColumn) offsets = column->data()->GetValues<int64_t>(1);
    if (name == kTimestampColumn) timestamps = column->data()->GetValues<int64_t>(1);
  }
  std::vector<int32_t> kept;
  for (int32_t row = 0; row < batch->num_rows(); ++row) {
    const int32_t bucket = buckets != nullptr ? buckets[row] : split_bucket;
    if (!filter.buckets.empty() && !filter.buckets.contains(bucket)) continue;
    if (timestamps != nullptr && timestamps[row] < *filter.first_timestamp) continue;
    const auto end = filter.end_offset_by_bucket.find(bucket);
    if (offsets != nullptr && end != filter.end_offset_by_bucket.end() && offsets[row] >= end->second)
      continue;
    const auto own = filter.first_offset_by_bucket.find(bucket);
    const int64_t first =
        own != filter.first_offset_by_bucket.end() ? own->second : filter.first_offset.value_or(0);
    if (offsets == nullptr || offsets[row] >= first) kept.push_back(row);
  }
  return columnar::take(batch, kept);
}

}  // namespace

std::vector<std::string> bucket_local_key(const model::TableInfo& table) {
  std::vector<std::string> key = table.schema.primary_key();
  std::erase_if(key,
                [&](const std::string& name) { return std::ranges::count(table.partition_keys, name) > 0; });
  return key;
}

Part chain(std::vector<Part> parts) {
  return [parts = std::make_shared<const std::vector<Part>>(std::move(parts))]() -> Result<BatchStream> {
    return BatchStream([parts, next = size_t{0}, open = BatchStream()]() mutable -> Result<Batch> {
      while (open || next < parts->size()) {
        if (!open) open = STROM_TRY((*parts)[next++]());
        if (Batch batch = STROM_TRY(open())) return batch;
        open = nullptr;
      }
      return Batch();
    });
  };
}

Result<std::unique_ptr<ScanParts>> ScanParts::make(const Source& source, ScanRequest request,
                                                   const std::atomic<bool>* cancelled) {
  STROM_TRY(validate_selection(request));
  if (hides_expired_rows(request.table) && !request.with_expired_rows && !request.changelog &&
      !request.as_of_ms && !request.lake_only && !request.lake_snapshot) {
    request.table.options.lake_enabled = false;
    request.table.properties.erase(model::kLakeEnabledKey);
  }
  const model::TableInfo& table = request.table;
  std::vector<std::string> names;
  for (const std::string& name : request.columns) {
    if (!is_system_column(table, name)) add_once(names, name);
  }
  if (table.has_primary_key() && !request.changelog) {
    for (const std::string& name : bucket_local_key(table)) add_once(names, name);
  }
  if (names.empty()) names.push_back(table.schema.columns().front().name);
  std::vector<model::Column> read = STROM_TRY(client::columns_of(table, names));
  columnar::SchemaPtr schema = schema_of(table, request.columns);
  return std::unique_ptr<ScanParts>(
      new ScanParts(source, std::move(request), std::move(read), std::move(schema), cancelled));
}

ScanParts::ScanParts(const Source& source, ScanRequest request, std::vector<model::Column> read,
                     columnar::SchemaPtr schema, const std::atomic<bool>* cancelled)
    : source_(source),
      request_(std::move(request)),
      read_(std::move(read)),
      reader_(source.connection, request_.table, read_, source.timeout),
      schema_(std::move(schema)),
      ranges_(column_ranges(request_.table, request_.filter)),
      cancelled_(cancelled) {
  reader_.set_wait_notice(source.on_wait);
}

bool ScanParts::table_columns_only() const {
  return std::ranges::none_of(
      request_.columns, [&](const std::string& name) { return is_system_column(request_.table, name); });
}

bool ScanParts::keeps_expired_rows() const {
  const model::TableOptions& options = request_.table.options;
  return source_.use_lake && options.lake_enabled && options.kv_ttl.has_value();
}

Status ScanParts::check_running() const {
  if (!stopped_ && (cancelled_ == nullptr || !*cancelled_)) return {};
  return make_error(ErrorCode::kRequestTimeOut, "the scan of {} was cancelled", request_.table.path);
}

SplitRead ScanParts::split_read(std::vector<std::string> key, std::vector<std::string> extra) const {
  std::set<std::string> compact;
  for (const std::string& name : key) add_once(extra, name);
  for (const std::string& name : request_.columns) {
    if (name != kChangeColumn || !is_system_column(request_.table, name)) add_once(extra, name);
    if (request_.compact && std::ranges::count(key, name) == 0) compact.insert(name);
  }
  return {.schema = schema_of(request_.table, extra),
          .key = std::move(key),
          .ranges = ranges_,
          .compact = std::move(compact),
          .merge_bytes = source_.merge_bytes,
          .divide_files = !request_.ordered};
}

Result<Batch> ScanParts::project(const Batch& batch, int32_t bucket) const {
  const int64_t rows = batch->num_rows();
  arrow::ArrayVector columns;
  for (const std::string& name : request_.columns) {
    // The first match: a table's own column precedes a system column of the same name.
    ArrayPtr column;
    for (int i = 0; i < batch->num_columns() && column == nullptr; ++i) {
      if (batch->column_name(i) == name) column = batch->column(i);
    }
    const bool is_system = is_system_column(request_.table, name);
    if (is_system && name == kChangeColumn && column == nullptr) {
      const arrow::Int8Scalar insert(static_cast<int8_t>(format::ChangeType::kInsert));
      columns.push_back(STROM_TRY(from_arrow(arrow::MakeArrayFromScalar(insert, rows))));
    } else if (is_system && name == kBucketColumn && bucket >= 0) {
      columns.push_back(STROM_TRY(from_arrow(arrow::MakeArrayFromScalar(arrow::Int32Scalar(bucket), rows))));
    } else if (is_system && (name == kOffsetColumn || name == kTimestampColumn)) {
      columns.push_back(STROM_TRY(null_if_negative(column)));
    } else {
      columns.push_back(std::move(column));
    }
  }
  return batch_with_compact_columns(schema_, rows, std::move(columns));
}

BatchStream ScanParts::projected(BatchStream stream, int32_t bucket) const {
  return map_batches(std::move(stream),
                     [this, bucket](const Batch& batch) { return project(batch, bucket); });
}

Status ScanParts::check_no_loss(const tier::SourceBucket& bucket) const {
  const auto ends = reader_.ends({bucket});
  if (ends.code() == ErrorCode::kFencedLeaderEpoch)
    return request_.cut->lose(request_.table.path, "its log has lost records since");
  // A drop takes nothing from what was read.
  const bool is_dropped = ends.code() == ErrorCode::kPartitionNotExists ||
                          ends.code() == ErrorCode::kTableNotExist ||
                          ends.code() == ErrorCode::kUnknownTableOrBucket;
  return ends.ok() || is_dropped ? Status() : Status(ends.error());
}

BatchStream ScanParts::without_loss(const tier::SourceBucket& bucket, BatchStream records) const {
  // No log is lost, elected and written again in so short a time, so a small query does not ask.
  static constexpr int64_t kQuickestLossNs = 50'000'000;
  constexpr int64_t kPausePerCheck = 10;  // A distant reader spends a tenth of its time on checks.
  if (request_.cut == nullptr) return records;
  int64_t checked_ns = request_.cut->use_of(request_.table.path).first_listed_ns;
  return [this, bucket, checked_ns, pause_ns = kQuickestLossNs,
          records = std::move(records)]() mutable -> Result<Batch> {
    Batch batch = STROM_TRY(records());
    const Clock& clock = source_.runtime.clock();
    const int64_t now_ns = clock.monotonic_ns();
    if (now_ns - (batch == nullptr ? kQuickestLossNs : pause_ns) < checked_ns) return batch;
    STROM_TRY(check_no_loss(bucket));
    checked_ns = now_ns;
    pause_ns =
        std::clamp(kPausePerCheck * (clock.monotonic_ns() - now_ns), kQuickestLossNs, 10 * kQuickestLossNs);
    return batch;
  };
}

bool ScanParts::is_past_retention(ErrorCode code) const {
  return code == ErrorCode::kLogOffsetOutOfRange && (request_.cut == nullptr || !request_.cut->is_lost());
}

Result<BatchStream> ScanParts::read_changes(const tier::SourceBucket& bucket, Offset from) const {
  if (!bucket.is_historical())
    return without_loss(bucket, STROM_TRY(reader_.read_log(bucket, from, bucket.end)));
  const model::TableInfo& table = request_.table;
  const std::string& key = table.partition_keys.front();
  std::vector<model::Column> columns = read_;
  if (std::ranges::count(columns, key, &model::Column::name) == 0) columns.push_back(*table.schema.find(key));
  BatchStream changes =
      STROM_TRY(tier::TableReader(source_.connection, table, std::move(columns), source_.timeout)
                    .read_log(bucket, from, bucket.end));
  changes = without_loss(bucket, std::move(changes));
  const std::string* wanted = request_.partitions.find(key);
  if (wanted == nullptr) return changes;
  return map_batches(std::move(changes), [&table, wanted](const Batch& batch) -> Result<Batch> {
    const auto parts = STROM_TRY(tier::split_by_partition(table, batch));
    return parts.contains(*wanted) ? parts.at(*wanted) : batch->Slice(0, 0);
  });
}

Part ScanParts::log(const tier::SourceBucket& bucket, Offset from) const {
  return [this, bucket, from]() -> Result<BatchStream> {
    return projected(STROM_TRY(read_changes(bucket, from)), bucket.id.bucket.value);
  };
}

Part ScanParts::split(const columnar::Split& split, const LakeRowFilter& filter) const {
  return chain(divided_split(split, filter));
}

std::vector<Part> ScanParts::divided_split(const columnar::Split& split, const LakeRowFilter& filter) const {
  const std::vector<std::string> compared = columns_of_filter(filter, split.bucket);
  // The key is read only if newer records of the split must be matched by it.
  const bool has_newer = split.files != nullptr && split.files->newer_records > 0;
  std::vector<Part> parts = split_parts(
      split, split_read(has_newer ? bucket_local_key(request_.table) : std::vector<std::string>(), compared));
  for (Part& part : parts) {
    part = [this, stored = std::move(part), filter, filters = !compared.empty(),
            bucket = split.bucket]() -> Result<BatchStream> {
      BatchStream rows = STROM_TRY(stored());
      if (filters) {
        rows = map_batches(std::move(rows), [filter, bucket](const Batch& batch) {
          return filter_lake_rows(batch, filter, bucket);
        });
      }
      return projected(std::move(rows), bucket);
    };
  }
  return parts;
}

Part ScanParts::state(const tier::SourceBucket& bucket, Offset* end) const {
  return [this, bucket, end]() -> Result<BatchStream> {
    if (request_.cut != nullptr)
      return projected(without_loss(bucket, STROM_TRY(read_state_at_cut(*this, bucket))),
                       bucket.id.bucket.value);
    tier::BucketState state = STROM_TRY(reader_.read_state(bucket));
    STROM_TRY(check_stores_not_refilled(*this, {bucket}));
    if (end != nullptr) *end = state.offset;
    return projected(std::move(state.rows), bucket.id.bucket.value);
  };
}

Result<BatchStream> ScanParts::found_rows(FoundRows found, const std::vector<tier::SourceBucket>& buckets,
                                          bool is_only_read) const {
  // A refill changes each key once, unless it is an undo or deletes the key first.
  if (!is_only_read || request_.table.refill.count > 0 ||
      request_.table.options.changelog_image == model::ChangelogImage::kWal)
    STROM_TRY(check_stores_not_refilled(*this, buckets));
  if (request_.cut != nullptr && !is_only_read)
    return projected(STROM_TRY(rewind_found_rows(*this, buckets, std::move(found))), -1);
  std::vector<Batch> batches;
  for (auto& [bucket, own] : found) std::ranges::move(own, std::back_inserter(batches));
  return projected(
      [batches = std::move(batches), next = size_t{0}]() mutable -> Result<Batch> {
        return next < batches.size() ? batches[next++] : Batch();
      },
      -1);
}

Part ScanParts::lookup(std::vector<format::RowValue> keys, std::vector<tier::SourceBucket> buckets) const {
  return [this, keys = std::move(keys), buckets = std::move(buckets)]() -> Result<BatchStream> {
    // The one row of a table's only scan has nothing to agree with.
    const bool is_only_read = keys.size() == 1 && request_.cut != nullptr &&
                              !request_.cut->is_transaction() &&
                              !request_.cut->is_at_commit(request_.table.path) &&
                              request_.cut->use_of(request_.table.path).is_named_once;
    return found_rows(STROM_TRY(look_up(source_, request_.table, read_, keys)), buckets, is_only_read);
  };
}

// Each page has another offset, so the changes can be undone only after the last one. If the rows do not fit
// in memory, the buckets are scanned.
Part ScanParts::index_lookup(const IndexMatch& match, const std::vector<tier::SourceBucket>& buckets) const {
  return [this, match, buckets]() -> Result<BatchStream> {
    const IndexPages next = STROM_TRY(read_by_index(source_, request_.table, read_, match, buckets));
    FoundRows found;
    for (size_t bytes = 0; bytes <= source_.merge_bytes;) {
      STROM_TRY(check_running());
      const std::optional<size_t> added = STROM_TRY(next(found));
      if (!added) return found_rows(std::move(found), buckets, false);
      bytes += *added;
    }
    std::vector<Part> scans;
    scans.reserve(buckets.size());
    for (const tier::SourceBucket& bucket : buckets) scans.push_back(state(bucket, nullptr));
    return chain(std::move(scans))();
  };
}

}  // namespace strom::scan
