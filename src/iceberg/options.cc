#include "iceberg/options.h"

#include "base/strings.h"

namespace strom::iceberg {
namespace {

struct IntegerOption {
  std::string_view key;
  int64_t Options::* member;
  int64_t min;
  int64_t max;
};
constexpr IntegerOption kIntegerOptions[] = {
    {"write.target-file-size-bytes", &Options::target_file_bytes, 1, int64_t{1} << 40},
    {"strom.rewrite-deleted-percent", &Options::rewrite_deleted_percent, 0, 100},
    {"commit.manifest.min-count-to-merge", &Options::merge_manifests_at, 0, INT32_MAX},
    {kMaxSnapshotAgeKey, &Options::max_snapshot_age_ms, 0, INT64_MAX},
    {kMinSnapshotsKey, &Options::min_snapshots, 1, INT32_MAX},
    {"history.expire.max-ref-age-ms", &Options::max_ref_age_ms, 1, INT64_MAX},
    {"write.metadata.previous-versions-max", &Options::previous_versions, 0, INT32_MAX},
};

struct BooleanOption {
  std::string_view key;
  bool Options::* member;
};
constexpr BooleanOption kBooleanOptions[] = {
    {"commit.manifest-merge.enabled", &Options::merge_manifests},
    {kTrimMetadataKey, &Options::trim_metadata},
    {"gc.enabled", &Options::gc_enabled},
};

Error invalid_property(std::string_view key, std::string_view value, std::string_view expected) {
  return make_error(ErrorCode::kInvalidConfig, "invalid value '{}' of Iceberg table property {}; expected {}",
                    value, key, expected);
}

Result<MetricsMode> parse_metrics_mode(std::string_view key, const std::string& value) {
  constexpr std::string_view kTruncate = "truncate(";
  const std::string mode = to_lower(value);
  if (mode == "none") return MetricsMode{false, 0};
  if (mode == "counts") return MetricsMode{true, 0};
  if (mode == "full") return MetricsMode{true, SIZE_MAX};
  if (mode.starts_with(kTruncate) && mode.ends_with(')')) {
    const auto length = parse_integer(mode.substr(kTruncate.size(), mode.size() - kTruncate.size() - 1));
    if (length > 0) return MetricsMode{true, static_cast<size_t>(*length)};
  }
  return invalid_property(key, value, "none, counts, truncate(N) or full");
}

Status read_property(const std::string& key, const std::string& value, Options& options) {
  constexpr std::string_view kColumnMetrics = "write.metadata.metrics.column.";
  for (const IntegerOption& option : kIntegerOptions) {
    if (key != option.key) continue;
    const auto number = parse_integer(value, option.min, option.max);
    if (!number)
      return invalid_property(key, value, fmt::format("an integer from {} to {}", option.min, option.max));
    options.*option.member = *number;
    if (option.member == &Options::rewrite_deleted_percent) options.rewrite_spread_percent = 0;
  }
  for (const BooleanOption& option : kBooleanOptions) {
    if (key != option.key) continue;
    const std::string word = to_lower(value);
    if (word != "true" && word != "false") return invalid_property(key, value, "true or false");
    options.*option.member = word == "true";
  }
  if (key == "write.data.path") options.data_path = without_final_slashes(value);
  if (key == "write.metadata.metrics.default")
    options.default_metrics = STROM_TRY(parse_metrics_mode(key, value));
  if (key.starts_with(kColumnMetrics))
    options.column_metrics[key.substr(kColumnMetrics.size())] = STROM_TRY(parse_metrics_mode(key, value));
  return {};
}

}  // namespace

Result<Options> Options::parse(const StringMap& properties) {
  Options options;
  for (const auto& [key, value] : properties) STROM_TRY(read_property(key, value, options));
  return options;
}

}  // namespace strom::iceberg
