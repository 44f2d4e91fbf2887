#include "iceberg/pruning.h"

#include <algorithm>

#include "format/bucketing.h"

namespace strom::iceberg {
namespace {

// SQL engines order NaN after all numbers, and bounds leave it out.
bool admits_nan(const Range& range) {
  return range.field.is_floating() && (is_null(range.max) || is_nan(range.max));
}

bool overlaps(const Range& range, const Datum& lower, const Datum& upper) {
  return !is_less(upper, range.min) && !is_less(range.max, lower);
}

// The bucket that holds the rows of a range of one value.
Datum bucket_of(const Range& range, std::string_view transform) {
  constexpr std::string_view kStart = "bucket[";
  if (!transform.starts_with(kStart) || is_null(range.min) || range.min != range.max) return {};
  const auto count = parse_integer(transform.substr(kStart.size(), transform.size() - kStart.size() - 1));
  const auto key = encode_lower_bound(range.min, Field{.kind = Kind::kLong}, SIZE_MAX);
  if (!count || !key) return {};
  // Files are partitioned by the server's bucket, which the client chose. Where clients' hash functions
  // differ (docs/reference/compat.md), they do for keys with a byte above 127 after the last group of four.
  const ByteView bytes = as_bytes(*key);
  if (std::ranges::any_of(bytes.last(bytes.size() % 4), [](uint8_t byte) { return byte > 127; })) return {};
  const auto bucket = format::iceberg_bucket(bytes, static_cast<int32_t>(*count));
  return bucket.ok() ? Datum(int64_t{bucket->value}) : Datum();
}

}  // namespace

Pruner::Pruner(const Layout& layout, std::vector<Range> ranges)
    : spec_id_(layout.spec_id), ranges_(std::move(ranges)) {
  for (size_t i = 0; i < layout.spec.size(); ++i) {
    for (const Range& range : ranges_) {
      if (range.field.id != layout.spec[i].source_id) continue;
      if (layout.spec[i].transform == "identity") {
        partition_ranges_.emplace_back(i, range);
      } else if (const Datum bucket = bucket_of(range, layout.spec[i].transform); !is_null(bucket)) {
        partition_ranges_.emplace_back(i, Range{layout.partition_type[i], bucket, bucket});
      }
    }
  }
  for (const TimeField& time : layout.time_fields) {
    const auto partition = [&](const Datum& bound) {
      const auto* value = std::get_if<int64_t>(&bound);
      return value != nullptr ? Datum(int64_t{time_partition(time.transform, time.source.kind, *value)})
                              : Datum();
    };
    for (const Range& range : ranges_) {
      if (range.field.id != time.source.id) continue;
      time_ranges_.emplace_back(time.position, Range{layout.partition_type[time.position],
                                                     partition(range.min), partition(range.max)});
    }
  }
}

bool Pruner::may_match(const ManifestFile& manifest) const {
  if (manifest.spec_id != spec_id_) return true;
  for (const auto& [index, range] : time_ranges_) {
    if (index >= manifest.partitions.size() || manifest.partitions[index].contains_null) continue;
    const PartitionSummary& summary = manifest.partitions[index];
    if (!overlaps(range, decode_bound(summary.lower, range.field), decode_bound(summary.upper, range.field)))
      return false;
  }
  return std::ranges::all_of(partition_ranges_, [&](const auto& entry) {
    const auto& [index, range] = entry;
    if (index >= manifest.partitions.size()) return true;
    const PartitionSummary& summary = manifest.partitions[index];
    return (admits_nan(range) && summary.contains_nan != false) ||
           overlaps(range, decode_bound(summary.lower, range.field),
                    decode_bound(summary.upper, range.field));
  });
}

bool Pruner::may_match(const ContentFile& data_file) const {
  for (const auto& [index, range] : time_ranges_) {
    if (!overlaps(range, data_file.partition[index], data_file.partition[index])) return false;
  }
  for (const auto& [index, range] : partition_ranges_) {
    const Datum& value = data_file.partition[index];
    if (is_null(value) || (is_nan(value) ? !admits_nan(range) : !overlaps(range, value, value))) return false;
  }
  return std::ranges::all_of(ranges_, [&](const Range& range) {
    const ColumnMetrics& metrics = data_file.metrics(range.field.id);
    if (metrics.nulls == data_file.rows) return false;
    return (admits_nan(range) && metrics.nans != 0) ||
           overlaps(range, decode_bound(metrics.lower, range.field),
                    decode_bound(metrics.upper, range.field));
  });
}

}  // namespace strom::iceberg
