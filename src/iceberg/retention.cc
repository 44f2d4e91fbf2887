#include "iceberg/retention.h"

#include <algorithm>

#include "base/logging.h"
#include "iceberg/layout_options.h"

namespace strom::iceberg {
namespace {

// Without its tail, a repair reports a bucket's expired rows as a possible loss. The oldest go first.
constexpr size_t kMaxExpiredTails = 256;
// About 30,000 years, so that times still fit in microseconds.
constexpr int64_t kLongestRetentionMs = int64_t{1'000'000'000'000'000};

std::optional<int64_t> upper_bound_of(const ContentFile& file, const Field* field) {
  if (field == nullptr) return std::nullopt;
  const Datum bound = decode_bound(file.metrics(field->id).upper, *field);
  const auto* number = std::get_if<int64_t>(&bound);
  return number != nullptr ? std::optional(*number) : std::nullopt;
}

int64_t offset_after(std::span<const FilePtr> files, const Schema& schema) {
  int64_t last = -1;
  for (const FilePtr& file : files)
    last = std::max(last, upper_bound_of(*file, schema.find(kOffsetField)).value_or(-1));
  return std::min(last, INT64_MAX - 1) + 1;
}

}  // namespace

lake::ExpiredRows expired_rows_of(const Metadata& metadata, const model::TableInfo& table) {
  const auto property = metadata.properties.find(kExpiredRowsProperty);
  if (property == metadata.properties.end()) return {};
  const auto json = parse_json(property->second);
  if (!json.ok()) return {};
  auto record = guarded(kExpiredRowsProperty, [&] {
    const Object in(*json);
    if (in.text("table") != lake::table_identity(table.table_id, table.created)) return lake::ExpiredRows();
    lake::ExpiredRows found{std::clamp<int64_t>(in.int64("rows"), 0, kMaxRowId), in.int64("due-ms")};
    for (const Object& tail : in.objects("tails")) {
      found.tails[{tail.text("partition"), tail.int32("bucket")}] = {tail.int64("from"), tail.int64("to"),
                                                                     tail.int64("newest-ms")};
    }
    return found;
  });
  return record.ok() ? *std::move(record) : lake::ExpiredRows();
}

std::optional<PartitionRetention> PartitionRetention::of(const Metadata& metadata,
                                                         const model::TableInfo& table, int64_t now_ms) {
  const auto options = model::LakeLayout::parse(table.properties);
  if (!options.ok() || !options->retention || !options->partition_by || table.has_primary_key())
    return std::nullopt;
  const Field* column = metadata.schema.find(options->partition_by->column);
  if (column == nullptr || !accepts_source(options->partition_by->transform, column->kind))
    return std::nullopt;
  // An ALTER reaches the Iceberg table first, so a round that began before it deletes nothing.
  for (const std::string_view key : {model::kLakePartitionByKey, model::kLakePartitionRetentionKey}) {
    if (applied_option(metadata, key) == *table.properties.find(key)) continue;
    log_warn(
        "iceberg",
        "partition retention waits for an ALTER TABLE, since the lake has another value table={} option={}",
        table.path, key);
    return std::nullopt;
  }
  return PartitionRetention(metadata, table, *options, now_ms);
}

PartitionRetention::PartitionRetention(const Metadata& metadata, const model::TableInfo& table,
                                       const model::LakeLayout& options, int64_t now_ms)
    : table_(table),
      schema_(metadata.schema),
      column_(*schema_.find(options.partition_by->column)),
      transform_(options.partition_by->transform),
      now_ms_(now_ms),
      retention_ms_(std::min(options.retention->count(), kLongestRetentionMs)),
      cutoff_ms_(partition_end_ms(
          transform_, time_partition(transform_, Kind::kTimestamp, (now_ms - retention_ms_) * 1000) - 1)),
      record_(expired_rows_of(metadata, table)) {}

bool PartitionRetention::expire(const ContentFile& file, const Layout& layout) {
  // Everything that dates the file must agree, also a partition by the column of an earlier spec.
  int64_t end_ms = INT64_MIN;
  bool is_dated = false;
  for (const TimeField& field : layout.time_fields) {
    const auto* value = std::get_if<int64_t>(&file.partition[field.position]);
    if (value == nullptr || !std::in_range<int32_t>(*value)) return false;
    end_ms = std::max(end_ms, partition_end_ms(field.transform, static_cast<int32_t>(*value)));
    is_dated = is_dated || field.source.id == column_.id;
  }
  if (const auto newest = upper_bound_of(file, &column_)) {
    end_ms =
        std::max(end_ms, partition_end_ms(transform_, time_partition(transform_, column_.kind, *newest)));
    // The bounds of an imported file may be those of another column with the same name.
    const bool may_be_imported = !layout.name_mapping.empty() && !file.path.contains(layout.file_prefix);
    is_dated = is_dated || (file.metrics(column_.id).nulls == 0 && !may_be_imported);
  }
  if (!is_dated || end_ms > cutoff_ms_) return false;
  record_.rows = std::min(record_.rows + file.rows, kMaxRowId);
  // The retention may have been longer until the last ALTER.
  record_.due_ms = std::max({record_.due_ms, end_ms + retention_ms_, table_.modified.value});
  return true;
}

void PartitionRetention::record_tail(const std::string& partition, int32_t bucket,
                                     std::span<const FilePtr> expired, std::span<const FilePtr> kept) {
  lake::ExpiredTail tail{offset_after(kept, schema_), offset_after(expired, schema_)};
  for (const FilePtr& file : expired)
    tail.newest_ms = std::max(
        tail.newest_ms, upper_bound_of(*file, schema_.find(kTimestampField)).value_or(now_ms_ * 1000) / 1000);
  const auto earlier = record_.tails.extract({partition, bucket});
  if (!earlier.empty() && earlier.mapped().from <= std::max(tail.from, tail.to)) {
    tail.to = std::max(tail.to, earlier.mapped().to);
    tail.newest_ms = std::max(tail.newest_ms, earlier.mapped().newest_ms);
  }
  if (tail.from < tail.to) record_.tails[{partition, bucket}] = tail;
  if (record_.tails.size() > kMaxExpiredTails) {
    record_.tails.erase(std::ranges::min_element(record_.tails, {},
                                                 [](const auto& entry) { return entry.second.newest_ms; }));
  }
}

std::string PartitionRetention::property() const {
  Json tails = Json::array();
  for (const auto& [bucket, tail] : record_.tails) {
    tails.push_back({{"partition", bucket.first},
                     {"bucket", bucket.second},
                     {"from", tail.from},
                     {"to", tail.to},
                     {"newest-ms", tail.newest_ms}});
  }
  return json::print(Json{{"table", lake::table_identity(table_.table_id, table_.created)},
                          {"rows", record_.rows},
                          {"due-ms", record_.due_ms},
                          {"tails", std::move(tails)}});
}

}  // namespace strom::iceberg
