#include "model/lake_layout.h"

#include <algorithm>
#include <array>

#include "base/quantity.h"
#include "model/lake_vectors.h"
#include "model/names.h"
#include "model/table_options.h"

namespace strom::model {
namespace {

constexpr auto kTransformNames = std::to_array<std::string_view>({"year", "month", "day", "hour"});
constexpr std::string_view kLakeCommitTime = "__timestamp";
constexpr std::string_view kLakeOffset = "__offset";

// Takes the names, keywords and punctuation of an option's value from the front.
class LayoutTokens {
 public:
  explicit LayoutTokens(std::string_view text) : rest_(text) { skip(0); }

  bool at_end() const { return rest_.empty(); }

  bool take(char punctuation) {
    if (!rest_.starts_with(punctuation)) return false;
    skip(1);
    return true;
  }

  bool take(std::string_view keyword) {
    if (!equal_ignoring_case(word(), keyword)) return false;
    skip(keyword.size());
    return true;
  }

  // Returns an empty string if no name follows. A name may be in backticks or double quotes.
  std::string take_name() {
    const bool quoted = rest_.starts_with('`') || rest_.starts_with('"');
    const size_t close = quoted ? rest_.find(rest_.front(), 1) : 0;
    if (close == std::string_view::npos) return {};
    std::string name(quoted ? rest_.substr(1, close - 1) : word());
    skip(quoted ? close + 1 : name.size());
    return name;
  }

 private:
  std::string_view word() const { return rest_.substr(0, rest_.find_first_of(" \t\n,()")); }
  void skip(size_t count) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\n", count), rest_.size()));
  }

  std::string_view rest_;
};

Error invalid_layout_value(std::string_view key, std::string_view value, std::string_view expected) {
  return make_error(ErrorCode::kInvalidConfig, "Invalid value '{}' for config '{}': expected {}", value, key,
                    expected);
}

Result<LakeLayout::Partitioning> parse_lake_partitioning(std::string_view text) {
  LayoutTokens in(text);
  const std::optional<TimeTransform> transform = parse_time_transform(in.take_name());
  std::string column = in.take('(') ? in.take_name() : "";
  if (transform && !column.empty() && in.take(')') && in.at_end())
    return LakeLayout::Partitioning{*transform, std::move(column)};
  return invalid_layout_value(kLakePartitionByKey, text,
                              "year(COLUMN), month(COLUMN), day(COLUMN) or hour(COLUMN)");
}

Result<std::vector<LakeLayout::SortKey>> parse_lake_sort_keys(std::string_view text) {
  const auto invalid = [text] {
    return invalid_layout_value(kLakeSortByKey, text,
                                fmt::format("a comma-separated list of up to {} distinct columns, each as "
                                            "COLUMN [ASC|DESC] [NULLS FIRST|LAST]",
                                            kMaxLakeSortColumns));
  };
  std::vector<LakeLayout::SortKey> keys;
  for (LayoutTokens in(text); !in.at_end();) {
    if (keys.size() == kMaxLakeSortColumns || (!keys.empty() && !in.take(','))) return invalid();
    LakeLayout::SortKey key{.column = in.take_name()};
    if (key.column.empty() || std::ranges::count(keys, key.column, &LakeLayout::SortKey::column) > 0)
      return invalid();
    key.descending = !in.take("asc") && in.take("desc");
    key.nulls_last = key.descending;
    if (in.take("nulls")) {
      key.nulls_last = in.take("last");
      if (!key.nulls_last && !in.take("first")) return invalid();
    }
    keys.push_back(std::move(key));
  }
  return keys;
}

Result<TypeRoot> layout_column_type(const Schema& schema, std::string_view key, const std::string& name) {
  if (const Column* column = schema.find(name)) return column->type.root;
  if (name == kLakeCommitTime) return TypeRoot::kTimestampLtz;
  if (name == kLakeOffset) return TypeRoot::kBigInt;
  return make_error(ErrorCode::kInvalidConfig,
                    "column '{}' in '{}' not found; name a column of the table, or {}", name, key,
                    kLakeCommitTime);
}

Status check_lake_partitioning(const TableDescriptor& table, const LakeLayout::Partitioning& by) {
  if (table.has_primary_key()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "'{}' needs a log table, since an update could move a row to another partition; give "
                      "the table a partition key, or use '{}'",
                      kLakePartitionByKey, kLakeSortByKey);
  }
  const TypeRoot type = STROM_TRY(layout_column_type(table.schema, kLakePartitionByKey, by.column));
  const bool takes_dates = by.transform != TimeTransform::kHour;
  if (type == TypeRoot::kTimestamp || type == TypeRoot::kTimestampLtz ||
      (takes_dates && type == TypeRoot::kDate))
    return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "{}() in '{}' needs a column of type {}TIMESTAMP or TIMESTAMP_LTZ, which '{}' is not; "
                    "choose another column, or {}",
                    transform_name(by.transform), kLakePartitionByKey, takes_dates ? "DATE, " : "", by.column,
                    kLakeCommitTime);
}

}  // namespace

std::string_view transform_name(TimeTransform transform) {
  return kTransformNames[static_cast<size_t>(transform)];
}

std::optional<TimeTransform> parse_time_transform(std::string_view name) {
  for (size_t i = 0; i < kTransformNames.size(); ++i) {
    if (equal_ignoring_case(kTransformNames[i], name)) return static_cast<TimeTransform>(i);
  }
  return std::nullopt;
}

Result<LakeLayout> LakeLayout::parse(const Properties& properties) {
  LakeLayout layout;
  if (const std::string* text = properties.find(kLakePartitionByKey))
    layout.partition_by = STROM_TRY(parse_lake_partitioning(*text));
  if (const std::string* text = properties.find(kLakeSortByKey))
    layout.sort_by = STROM_TRY(parse_lake_sort_keys(*text));
  if (const std::string* text = properties.find(kLakePartitionRetentionKey)) {
    // "120M" would mean minutes, not months. Only the units of hours and days start with these letters.
    const bool in_hours_or_days = text->find_first_of("hHdD") == text->find_first_not_of("0123456789 \t");
    const Result<Millis> retention = parse_duration(*text);
    if (!retention.ok() || !in_hours_or_days || *retention < std::chrono::hours(1)) {
      return invalid_layout_value(
          kLakePartitionRetentionKey, *text,
          "at least 1h, in hours (h) or days (d), such as 30d; reset the option to keep all rows");
    }
    layout.retention = *retention;
  }
  return layout;
}

std::optional<std::string_view> LakeLayout::option_naming(std::string_view column) const {
  if (partition_by && partition_by->column == column) return kLakePartitionByKey;
  if (std::ranges::count(sort_by, column, &SortKey::column) > 0) return kLakeSortByKey;
  return std::nullopt;
}

Status check_lake_layout(const TableDescriptor& table) {
  const LakeLayout layout = STROM_TRY(LakeLayout::parse(table.properties));
  const std::optional<LakeFormat> format = STROM_TRY(TableOptions::parse(table.properties)).lake_format;
  for (const std::string_view key :
       {kLakePartitionByKey, kLakePartitionRetentionKey, kLakeSortByKey, kIcebergVersionKey}) {
    const bool is_set = key == kIcebergVersionKey ? format && wants_iceberg_version_3(table.custom_properties)
                                                  : table.properties.contains(key);
    if (!is_set || format == LakeFormat::kIceberg) continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "'{}' needs the lake format iceberg, found {}; remove it, or create the table with {}=iceberg", key,
        format ? to_string(*format) : "none", kLakeFormatKey);
  }
  if (layout.partition_by) STROM_TRY(check_lake_partitioning(table, *layout.partition_by));
  if (layout.retention && !layout.partition_by) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' needs a log table with '{}'; set or reset both",
                      kLakePartitionRetentionKey, kLakePartitionByKey);
  }
  for (const LakeLayout::SortKey& key : layout.sort_by) {
    const TypeRoot type = STROM_TRY(layout_column_type(table.schema, kLakeSortByKey, key.column));
    if (type != TypeRoot::kArray && type != TypeRoot::kMap && type != TypeRoot::kRow) continue;
    return make_error(
        ErrorCode::kInvalidConfig,
        "column '{}' in '{}' is an ARRAY, MAP or ROW, which has no order; choose another column", key.column,
        kLakeSortByKey);
  }
  return {};
}

bool wants_iceberg_version_3(const Properties& custom_properties) {
  const std::string* version = custom_properties.find(kIcebergVersionKey);
  return version != nullptr && *version == "3";
}

bool uses_lake_layout(const TableDescriptor& table) {
  return table.properties.contains(kLakePartitionByKey) || table.properties.contains(kLakeSortByKey) ||
         wants_iceberg_version_3(table.custom_properties);
}

std::optional<std::string> lake_layout_warning(std::string_view key, std::string_view value,
                                               bool has_primary_key) {
  if (key == kLakePartitionByKey) {
    return fmt::format(
        "with {}, union reads with Fluss's Flink and Spark connectors fail, and only Strom's workers tier "
        "the table; use Strom's SQL, or read the lake alone",
        key);
  }
  if (key == kLakePartitionRetentionKey) {
    return fmt::format(
        "{} deletes the lake's rows {} after the end of their partition; reset it to keep all rows", key,
        value);
  }
  if (key == kLakeSortByKey && !has_primary_key && !LayoutTokens(value).at_end())
    return fmt::format("with {}, union reads with Flink return the lake's rows out of offset order", key);
  if (key == kIcebergVersionKey && value == "3" && has_primary_key) {
    return "the Flink tiering job 0.9.1 cannot write the deletion vectors of Iceberg format version 3, and "
           "ClickHouse 26.9 cannot read them; use Strom's workers, and check your engines";
  }
  if (has_primary_key && has_paimon_vectors({{std::string(key), std::string(value)}})) {
    return fmt::format(
        "with {}, batch union reads with Fluss's Flink and Spark connectors can return deleted rows, and "
        "old rows next to new ones, without an error; use Flink's streaming mode, or read the lake alone",
        key);
  }
  return std::nullopt;
}

}  // namespace strom::model
