#include "model/logical_type.h"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "base/crc32c.h"
#include "model/json.h"

namespace strom::model {

namespace {

// These are in the order of LogicalType::Kind.
constexpr auto kLogicalKindNames = std::to_array<std::string_view>(
    {"text", "varchar", "char", "uuid", "time", "interval", "numeric", "enum", "json", "jsonb", "other"});
constexpr int32_t kMaxLogicalLength = 10 << 20;

}  // namespace

bool LogicalType::has_one_text() const {
  using enum Kind;
  if (kind == kChar) return length > 0;
  if (kind == kNumeric) return padded_scale == 0;
  return kind != kInterval && kind != kJson && kind != kJsonb && fold() == Fold::kNone &&
         collation != Collation::kIcuCaseSensitive;
}

bool LogicalType::sorts_as_text() const {
  using enum Kind;
  return kind == kVarchar || kind == kUuid || kind == kTime || (kind == kText && has_one_text());
}

bool LogicalType::cover(std::string_view text) {
  if (kind == Kind::kEnum) {
    if (std::ranges::find(labels, text) != labels.end()) return false;
    // MySQL stores the empty string for an invalid value, and sorts it first.
    const bool is_first = text.empty() && !collation.empty();
    labels.emplace(is_first ? labels.begin() : labels.end(), text);
    former_labels += is_first ? 0 : 1;
    return true;
  }
  const size_t point = kind == Kind::kNumeric ? text.find('.') : std::string_view::npos;
  if (point == std::string_view::npos) return false;
  const auto padded = static_cast<int32_t>(text.size() - point - 1);
  const auto significant = static_cast<int32_t>(text.find_last_not_of('0') - point);
  if (significant <= scale && padded <= padded_scale.value_or(padded)) return false;
  scale = std::max(scale, significant);
  if (padded_scale) padded_scale = std::max(*padded_scale, padded);
  return true;
}

std::string LogicalType::to_string() const {
  if (!name.empty()) return name;
  if (collation.starts_with(Collation::kCitext)) return std::string(Collation::kCitext);
  std::string text(kLogicalKindNames.at(static_cast<size_t>(kind)));
  if (length > 0) text += fmt::format("({})", length);
  return collation.empty() ? text : fmt::format("{} COLLATE {}", text, collation);
}

std::string LogicalType::to_json() const {
  Json json = {{"type", kLogicalKindNames.at(static_cast<size_t>(kind))}};
  if (!name.empty()) json["name"] = name;
  if (!collation.empty()) json["collation"] = collation;
  if (length > 0) json["length"] = length;
  if (kind == Kind::kNumeric) json["scale"] = scale;
  if (padded_scale) json["padded_scale"] = *padded_scale;
  if (kind == Kind::kEnum) json["labels"] = json_of(labels);
  if (former_labels > 0) json["former_labels"] = former_labels;
  return dump_json(json);
}

Result<LogicalType> LogicalType::parse_json(std::string_view text) {
  constexpr ErrorCode kInvalid = ErrorCode::kInvalidConfig;
  const Json json = STROM_TRY(parse_json_object(text, kInvalid));
  const JsonObject object(json, kInvalid, "logical type");
  const auto* known = std::ranges::find(kLogicalKindNames, STROM_TRY(object.text("type")));
  LogicalType type;
  if (known != kLogicalKindNames.end()) type.kind = static_cast<Kind>(known - kLogicalKindNames.begin());
  type.name = STROM_TRY(object.optional_text("name")).value_or("");
  type.collation = STROM_TRY(object.optional_text("collation")).value_or("");
  type.length = STROM_TRY(object.optional_int32("length")).value_or(0);
  if (type.kind == Kind::kNumeric) type.scale = STROM_TRY(object.optional_int32("scale")).value_or(0);
  type.padded_scale = STROM_TRY(object.optional_int32("padded_scale"));
  if (type.kind == Kind::kEnum) type.labels = STROM_TRY(object.texts_or_none("labels"));
  type.former_labels = std::clamp(STROM_TRY(object.optional_int32("former_labels")).value_or(0), 0,
                                  static_cast<int32_t>(type.labels.size()));
  for (const int32_t number : {type.length, type.scale, type.padded_scale.value_or(0)}) {
    if (number < 0 || number > kMaxLogicalLength)
      return make_error(kInvalid, "a logical type has the length or scale {}, expected 0 to {}", number,
                        kMaxLogicalLength);
  }
  return type;
}

std::string logical_type_key(int32_t column_id) { return fmt::format("{}{}", kLogicalTypePrefix, column_id); }

bool can_have_logical_type(const DataType& type) {
  return (type.root == TypeRoot::kArray ? type.element() : type).root == TypeRoot::kString;
}

LogicalTypePtr logical_type_of(const Properties& custom, const Column& column) {
  if (custom.empty() || !can_have_logical_type(column.type)) return nullptr;
  const std::string* text = custom.find(logical_type_key(column.id));
  if (text == nullptr) return nullptr;
  Result<LogicalType> type = LogicalType::parse_json(*text);
  return type.ok() ? std::make_shared<const LogicalType>(*std::move(type)) : nullptr;
}

bool compares_unlike_text(const TableInfo& table, const Column& column) {
  const LogicalTypePtr type = logical_type_of(table, column);
  using enum LogicalType::Kind;
  return type != nullptr && type->kind != kVarchar && type->kind != kJson &&
         (type->kind != kText || !type->has_one_text());
}

std::string text_comparison_warning(const TableInfo& table, const std::vector<const Column*>& columns) {
  constexpr size_t kMaxNamed = 5;
  std::string names;
  for (size_t i = 0; i < std::min(columns.size(), kMaxNamed); ++i)
    names += fmt::format("{}{} ({})", i > 0 ? ", " : "", columns[i]->name,
                         logical_type_of(table, *columns[i])->to_string());
  if (columns.size() > kMaxNamed) names += fmt::format(" and {} more", columns.size() - kMaxNamed);
  return fmt::format(
      "unlike its source, this query compares and sorts {} of {} as plain text; give its pipeline --types "
      "source, or without a pipeline set {}=true",
      names, table.path, kLogicalTypesKey);
}

uint32_t logical_types_checksum(const Properties& custom) {
  uint32_t sum = 0;
  for (const auto& [key, value] : custom) {
    if (key.starts_with(kLogicalTypePrefix)) sum += crc32c(as_bytes(value), crc32c(as_bytes(key)));
  }
  return sum;
}

void renumber_logical_types(Properties& custom, const Schema& from, const Schema& to) {
  const Properties before = custom;
  for (const auto& [key, value] : before) {
    if (key.starts_with(kLogicalTypePrefix)) custom.erase(key);
  }
  for (const Column& column : from.columns()) {
    const std::string* type = before.find(logical_type_key(column.id));
    const Column* same = to.find(column.name);
    if (type != nullptr && same != nullptr) custom.set(logical_type_key(same->id), *type);
  }
}

}  // namespace strom::model
