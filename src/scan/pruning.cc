#include "scan/pruning.h"

#include <algorithm>
#include <chrono>

#include "base/parse_integer.h"
#include "format/key/key_encoder.h"
#include "model/partition.h"

namespace strom::scan {

using format::Predicate;
using format::RowValue;
using format::Value;
using model::TypeRoot;

namespace {

constexpr size_t kMaxBucketKeys = 1024;
constexpr uint64_t kMaxListedRange = 256;

bool less(const Value& a, const Value& b) { return !b.is_null() && format::sql_order(a, b) < 0; }

bool is_floating_point(const model::DataType& type) {
  return type.root == TypeRoot::kFloat || type.root == TypeRoot::kDouble;
}

template <class T>
Value integer_in(std::string_view text) {
  const auto number = parse_integer<T>(text);
  return number ? Value(*number) : Value();
}

Value date_in(std::string_view text) {
  if (text.size() != std::string_view("2024-02-29").size()) return {};
  const Value year = integer_in<int32_t>(text.substr(0, 4));
  const Value month = integer_in<int8_t>(text.substr(5, 2));
  const Value day = integer_in<int8_t>(text.substr(8, 2));
  if (year.is_null() || month.is_null() || day.is_null()) return {};
  const auto date = std::chrono::year(year.get<int32_t>()) / month.get<int8_t>() / day.get<int8_t>();
  if (!date.ok()) return {};
  return static_cast<int32_t>(std::chrono::sys_days(date).time_since_epoch().count());
}

// Null if the value cannot be derived from the name.
Value partition_value(std::string_view text, const model::DataType& type) {
  switch (type.root) {
    case TypeRoot::kString:
      return std::string(text);
    case TypeRoot::kBoolean:
      return text == model::partition_value_of_bool(true);
    case TypeRoot::kTinyInt:
      return integer_in<int8_t>(text);
    case TypeRoot::kSmallInt:
      return integer_in<int16_t>(text);
    case TypeRoot::kInteger:
      return integer_in<int32_t>(text);
    case TypeRoot::kBigInt:
      return integer_in<int64_t>(text);
    case TypeRoot::kDate:
      return date_in(text);
    default:
      return {};
  }
}

template <class T>
std::optional<std::vector<Value>> values_between(const Value& min, const Value& max) {
  if (!min.is<T>() || !max.is<T>() || min.get<T>() > max.get<T>() ||
      static_cast<uint64_t>(max.get<T>()) - static_cast<uint64_t>(min.get<T>()) >= kMaxListedRange)
    return std::nullopt;
  std::vector<Value> values{min};
  for (T value = min.get<T>(); value < max.get<T>();) values.emplace_back(++value);
  return values;
}

std::optional<std::vector<Value>> listed_values(columnar::Constraint constraint, bool short_ranges) {
  if (constraint.values || !short_ranges) return std::move(constraint.values);
  return constraint.min.is<int32_t>() ? values_between<int32_t>(constraint.min, constraint.max)
                                      : values_between<int64_t>(constraint.min, constraint.max);
}

// A null in `known` stands for any value.
bool may_match(const Predicate& filter, const RowValue& known) {
  if (const auto* test = std::get_if<format::Comparison>(&filter.node)) {
    return !test->column || known.fields[*test->column].is_null() || filter.matches(known);
  }
  const auto part_may_match = [&](const Predicate& part) { return may_match(part, known); };
  if (const auto* all = std::get_if<format::AllOf>(&filter.node)) {
    return std::ranges::all_of(all->parts, part_may_match);
  }
  return std::ranges::any_of(std::get<format::AnyOf>(filter.node).parts, part_may_match);
}

// Java sign-extends the bytes after the last full group of four; Python and Rust 1.0.0 do not.
bool all_clients_hash_alike(const Buffer& key) {
  const auto tail = static_cast<ptrdiff_t>(key.size() % 4);
  return std::all_of(key.end() - tail, key.end(), [](uint8_t byte) { return byte < 128; });
}

}  // namespace

bool has_exact_keys(const model::DataType& type) {
  if (type.root == TypeRoot::kTimestamp || type.root == TypeRoot::kTimestampLtz) {
    return type.precision == 3 || type.precision == 6;
  }
  return type.root != TypeRoot::kTime && !is_floating_point(type);
}

bool partition_may_match(const model::TableInfo& table, const Predicate& filter, std::string_view partition) {
  const auto resolved = model::ResolvedPartition::from_name(table.partition_keys, partition);
  if (!resolved.ok()) return true;
  RowValue known;
  known.fields.resize(table.schema.columns().size());
  for (size_t i = 0; i < table.partition_keys.size(); ++i) {
    const size_t column = table.schema.index_of(table.partition_keys[i]).value();
    known.fields[column] = partition_value(resolved->values[i], table.schema.columns()[column].type);
  }
  return may_match(filter, known);
}

std::optional<std::vector<RowValue>> candidate_keys(const model::TableInfo& table, const Predicate& filter,
                                                    const std::vector<std::string>& columns, size_t limit,
                                                    bool short_ranges) {
  std::vector<RowValue> keys(1);
  for (const std::string& name : columns) {
    const size_t column = table.schema.index_of(name).value();
    if (!has_exact_keys(table.schema.columns()[column].type)) return std::nullopt;
    auto values = listed_values(columnar::constraint_on(filter, column), short_ranges);
    if (!values) return std::nullopt;
    std::ranges::sort(*values, less);
    values->erase(std::unique(values->begin(), values->end()), values->end());
    if (keys.size() * values->size() > limit) return std::nullopt;
    std::vector<RowValue> longer;
    for (const RowValue& key : keys) {
      for (const Value& value : *values) longer.emplace_back(key).fields.push_back(value);
    }
    keys = std::move(longer);
  }
  return keys;
}

std::optional<std::set<int32_t>> candidate_buckets(const model::TableInfo& table, const Predicate& filter) {
  if (!table.has_bucket_key()) return std::nullopt;
  const auto keys = candidate_keys(table, filter, table.bucket_keys, kMaxBucketKeys);
  if (!keys) return std::nullopt;
  std::vector<model::DataField> fields;
  fields.reserve(table.bucket_keys.size());
  for (const std::string& name : table.bucket_keys) fields.push_back({name, table.schema.find(name)->type});
  const format::KeyEncoding encoding = format::bucket_key_encoding(table.options.lake_format);
  const auto encoder =
      format::KeyEncoder::make(encoding, model::DataType::row(std::move(fields)), table.bucket_keys);
  if (!encoder.ok()) return std::nullopt;
  std::set<int32_t> buckets;
  for (const RowValue& key : *keys) {
    const auto bytes = encoder->encode(key);
    if (!bytes.ok()) return std::nullopt;
    if (encoding != format::KeyEncoding::kIceberg && !all_clients_hash_alike(*bytes)) return std::nullopt;
    const auto bucket = format::bucket_of(encoding, *bytes, table.bucket_count);
    if (!bucket.ok()) return std::nullopt;
    buckets.insert(bucket->value);
  }
  return buckets;
}

}  // namespace strom::scan
