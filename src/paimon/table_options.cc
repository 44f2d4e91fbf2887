#include "paimon/table_options.h"

#include "base/parse_integer.h"
#include "base/quantity.h"
#include "base/strings.h"

namespace strom::paimon {
namespace {

// The option must be unset or have one of these values.
struct Restriction {
  const char* key;
  std::string_view value = {};
  std::string_view other_value = {};
};

constexpr Restriction kReadRestrictions[] = {
    {"file.format", "parquet"},
    {"manifest.format", "avro"},
    {"merge-engine", "deduplicate"},
    {kVectorsOption, "false", "true"},
    {"pk-clustering-override", "false"},
    {"data-evolution.enabled", "false"},
    {"bucket-function.type", "default"},
    {"ignore-delete", "false"},
    {"sequence.field"},
    {"data-file.path-directory"},
    {"data-file.external-paths"},
    {"branch", "main"},
};

constexpr Restriction kWriteRestrictions[] = {
    {"changelog-producer", "input", "none"},
    {"changelog-file.format", "parquet"},
    {"changelog.num-retained.min"},
    {"changelog.num-retained.max"},
    {"changelog.time-retained"},
    {"file.format.per.level"},
    {"row-tracking.enabled", "false"},
    {"clustering.incremental", "false"},
    {"force-lookup", "false"},
    {"ignore-update-before", "false"},
    {"rowkind.field"},
    {"upsert-key"},
    {"record-level.expire-time"},
    {"partition.expiration-time"},
    {"tag.automatic-creation", "none"},
    {"metadata.iceberg.storage", "disabled"},
};

Status check_restrictions(const TableSchema& schema, std::span<const Restriction> restrictions,
                          std::string_view remedy) {
  for (const Restriction& restriction : restrictions) {
    const std::string value = to_lower(schema.option(restriction.key));
    if (value.empty() || value == restriction.value || value == restriction.other_value) continue;
    return make_error(ErrorCode::kInvalidTable, "Paimon option {}={} is not supported; {}", restriction.key,
                      schema.option(restriction.key), remedy);
  }
  return {};
}

Error invalid_option(const TableSchema& schema, const char* key, std::string_view expected) {
  return make_error(ErrorCode::kInvalidConfig, "invalid Paimon option {}={}; expected {}", key,
                    schema.option(key), expected);
}

Status read_integer_option(const TableSchema& schema, const char* key, int64_t min, int64_t& value) {
  if (!schema.options.contains(key)) return {};
  const std::optional<int64_t> number = parse_integer(schema.option(key), min, INT32_MAX);
  if (!number) return invalid_option(schema, key, fmt::format("an integer of at least {}", min));
  value = *number;
  return {};
}

Result<std::optional<int64_t>> duration_option(const TableSchema& schema, const char* key) {
  if (!schema.options.contains(key)) return std::optional<int64_t>();
  const Result<Millis> duration = parse_duration(schema.option(key));
  if (!duration) return invalid_option(schema, key, "a duration such as '1 h'");
  return std::optional<int64_t>(duration->count());
}

Result<int64_t> bound_characters_option(const TableSchema& schema) {
  constexpr std::string_view kTruncate = "truncate(";
  const std::string mode = to_lower(schema.option("metadata.stats-mode", "truncate(16)"));
  if (mode == "none" || mode == "counts") return int64_t{0};
  if (mode == "full") return int64_t{std::numeric_limits<int32_t>::max()};
  if (mode.starts_with(kTruncate) && mode.ends_with(')')) {
    if (const auto length =
            parse_integer<int32_t>(mode.substr(kTruncate.size(), mode.size() - kTruncate.size() - 1), 1))
      return *length;
  }
  return invalid_option(schema, "metadata.stats-mode", "none, counts, truncate(N) or full");
}

}  // namespace

bool is_enabled(const TableSchema& schema, const char* key) { return to_lower(schema.option(key)) == "true"; }

bool has_key_vectors(const TableSchema& schema) {
  return schema.has_primary_key() && is_enabled(schema, kVectorsOption);
}

Result<TableOptions> parse_options(const TableSchema& schema) {
  TableOptions options;
  options.changelog = schema.has_primary_key() && to_lower(schema.option("changelog-producer")) == "input";
  options.key_vectors = has_key_vectors(schema);
  options.wide_vectors = is_enabled(schema, "deletion-vectors.bitmap64");
  options.bound_characters = STROM_TRY(bound_characters_option(schema));
  const Result<int64_t> target = parse_memory_size(schema.option("target-file-size", "128mb"));
  if (!target || *target < 1 || *target > kMaxCount)
    return invalid_option(schema, "target-file-size", "a size such as '128 mb'");
  options.target_file_bytes = *target;
  STROM_TRY(read_integer_option(schema, "bucket", -1, options.buckets));
  STROM_TRY(read_integer_option(schema, "num-sorted-run.compaction-trigger", 1, options.compaction_runs));
  STROM_TRY(read_integer_option(schema, "compaction.min.file-num", 1, options.compaction_files));
  options.levels = options.compaction_runs + 1;
  STROM_TRY(read_integer_option(schema, "num-levels", 2, options.levels));
  STROM_TRY(read_integer_option(schema, "manifest.merge-min-count", 1, options.manifest_merge_count));
  STROM_TRY(read_integer_option(schema, "snapshot.num-retained.min", 1, options.min_snapshots));
  STROM_TRY(
      read_integer_option(schema, "snapshot.num-retained.max", options.min_snapshots, options.max_snapshots));
  STROM_TRY(read_integer_option(schema, "snapshot.expire.limit", 1, options.expire_limit));
  options.snapshot_retention_ms =
      STROM_TRY(duration_option(schema, "snapshot.time-retained")).value_or(options.snapshot_retention_ms);
  options.consumer_retention_ms = STROM_TRY(duration_option(schema, "consumer.expiration-time"));
  return options;
}

Status check_readable(const TableSchema& schema) {
  return check_restrictions(schema, kReadRestrictions, "read this table with Flink or Spark");
}

Status check_writable(const TableSchema& schema) {
  constexpr std::string_view kRemedy =
      "reset the option, or tier the table with Fluss's Flink job (strom.lake.tiering: external)";
  STROM_TRY(check_restrictions(schema, kReadRestrictions, kRemedy));
  if (has_key_vectors(schema) && to_lower(schema.option("changelog-producer", "none")) == "none") {
    return make_error(ErrorCode::kInvalidTable,
                      "Paimon option changelog-producer=none is not supported with {}=true, since streaming "
                      "readers would miss deletes; {}",
                      kVectorsOption, kRemedy);
  }
  return check_restrictions(schema, kWriteRestrictions, kRemedy);
}

}  // namespace strom::paimon
