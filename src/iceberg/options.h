// Options: the properties of an Iceberg table that we honour. Pure; any thread.
// Listed in docs/formats/iceberg.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/parse_integer.h"
#include "iceberg/json.h"

namespace strom::iceberg {

inline constexpr const char* kTrimMetadataKey = "write.metadata.delete-after-commit.enabled";
inline constexpr const char* kMaxSnapshotAgeKey = "history.expire.max-snapshot-age-ms";
inline constexpr const char* kMinSnapshotsKey = "history.expire.min-snapshots-to-keep";

// Which statistics of a column go into manifests.
struct MetricsMode {
  bool counts = true;
  size_t bound_length = 16;  // 0: no bounds
};

struct Options {
  int64_t target_file_bytes = int64_t{128} << 20;
  int64_t rewrite_deleted_percent = 30;  // 0: copy-on-write
  // Unless that is set, each file gets a threshold of its own, up to this far from it. Random updates then do
  // not make all files due at once.
  int64_t rewrite_spread_percent = 10;
  int64_t merge_manifests_at = 30;
  int64_t max_snapshot_age_ms = 3'600'000;
  int64_t min_snapshots = 10;
  int64_t max_ref_age_ms = INT64_MAX;
  int64_t previous_versions = 100;
  bool merge_manifests = true;
  bool trim_metadata = true;
  bool gc_enabled = true;
  std::optional<std::string> data_path;
  MetricsMode default_metrics;
  std::map<std::string, MetricsMode> column_metrics;

  // kInvalidConfig names the property.
  static Result<Options> parse(const StringMap& properties);
};

}  // namespace strom::iceberg
