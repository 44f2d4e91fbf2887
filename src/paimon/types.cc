#include "paimon/types.h"

#include <algorithm>
#include <charconv>

namespace strom::paimon {
namespace {

using model::DataType;
using model::TypeRoot;

constexpr std::string_view kNotNull = " NOT NULL";

// With # for each parameter.
constexpr std::pair<std::string_view, TypeRoot> kTypePatterns[] = {
    {"CHAR(#)", TypeRoot::kChar},
    {"STRING", TypeRoot::kString},
    {"BOOLEAN", TypeRoot::kBoolean},
    {"BINARY(#)", TypeRoot::kBinary},
    {"BYTES", TypeRoot::kBytes},
    {"DECIMAL(#, #)", TypeRoot::kDecimal},
    {"TINYINT", TypeRoot::kTinyInt},
    {"SMALLINT", TypeRoot::kSmallInt},
    {"INT", TypeRoot::kInteger},
    {"BIGINT", TypeRoot::kBigInt},
    {"FLOAT", TypeRoot::kFloat},
    {"DOUBLE", TypeRoot::kDouble},
    {"DATE", TypeRoot::kDate},
    {"TIME(#)", TypeRoot::kTime},
    {"TIMESTAMP(#)", TypeRoot::kTimestamp},
    {"TIMESTAMP(#) WITH LOCAL TIME ZONE", TypeRoot::kTimestampLtz},
    {"ARRAY", TypeRoot::kArray},
    {"MAP", TypeRoot::kMap},
    {"ROW", TypeRoot::kRow},
    // Only other engines declare these.
    {"VARCHAR(#)", TypeRoot::kString},
    {"VARBINARY(#)", TypeRoot::kBytes},
};

bool has_length(TypeRoot root) { return root == TypeRoot::kChar || root == TypeRoot::kBinary; }

std::string type_name(const DataType& type) {
  std::string name(
      std::ranges::find(kTypePatterns, type.root, [](const auto& entry) { return entry.second; })->first);
  // Fluss declares every TIME as TIME(0). Paimon stores milliseconds at any precision.
  const int32_t precision = type.root == TypeRoot::kTime ? 0 : type.precision;
  for (const int32_t parameter : {has_length(type.root) ? type.length : precision, type.scale}) {
    if (const size_t at = name.find('#'); at != std::string::npos)
      name.replace(at, 1, std::to_string(parameter));
  }
  return type.nullable ? name : name.append(kNotNull);
}

std::optional<DataType> parse_type_name(std::string_view name) {
  DataType type{.nullable = !name.ends_with(kNotNull)};
  if (!type.nullable) name.remove_suffix(kNotNull.size());
  std::string pattern;
  std::vector<int32_t> parameters;
  for (const char *at = name.data(), *end = at + name.size(); at < end;) {
    int32_t number = 0;
    const auto parsed = std::from_chars(at, end, number);
    const bool is_number = parsed.ec == std::errc();
    if (is_number) parameters.push_back(number);
    pattern += is_number ? '#' : *at;
    at = is_number ? parsed.ptr : at + 1;
  }
  const auto* found =
      std::ranges::find(kTypePatterns, pattern, [](const auto& entry) { return entry.first; });
  if (found == std::end(kTypePatterns)) return std::nullopt;
  type.root = found->second;
  if (pattern.starts_with("VAR")) parameters.clear();
  parameters.resize(2);
  (has_length(type.root) ? type.length : type.precision) = parameters[0];
  type.scale = parameters[1];
  return type;
}

std::optional<DataType> parse_type(const Json& json) {
  if (json.is_string()) {
    std::optional<DataType> type = parse_type_name(json.get<std::string>());
    return type && type->is_nested() ? std::nullopt : type;
  }
  Status status;
  const json::Object members(json, status);
  std::optional<DataType> type = parse_type_name(members.text("type"));
  if (!type || !type->is_nested()) return std::nullopt;
  std::vector<const char*> children;
  if (type->root == TypeRoot::kArray) children = {"element"};
  if (type->root == TypeRoot::kMap) children = {"key", "value"};
  for (const char* name : children) {
    std::optional<DataType> child = parse_type(members[name]);
    if (!child) return std::nullopt;
    type->children.push_back(*std::move(child));
  }
  if (type->root != TypeRoot::kRow) return type;
  for (const json::Object& field : members.objects("fields")) {
    std::optional<DataType> child = parse_type(field["type"]);
    if (!child) return std::nullopt;
    type->fields.push_back(
        {.name = field.text("name"), .type = *std::move(child), .id = field.int32("id", kIndexes)});
  }
  return status.ok() ? type : std::nullopt;
}

}  // namespace

Json type_to_json(const DataType& type, int32_t& highest_field_id) {
  if (!type.is_nested()) return type_name(type);
  Json json = {{"type", type_name(type)}};
  if (type.root == TypeRoot::kArray) {
    json["element"] = type_to_json(type.element(), highest_field_id);
  } else if (type.root == TypeRoot::kMap) {
    json["key"] = type_to_json(type.key(), highest_field_id);
    json["value"] = type_to_json(type.value(), highest_field_id);
  } else {
    json["fields"] = Json::array();
  }
  for (const model::DataField& field : type.fields) {
    Json item = {{"id", ++highest_field_id}, {"name", field.name}};
    item["type"] = type_to_json(field.type, highest_field_id);
    if (field.description) item["description"] = *field.description;
    json["fields"].push_back(std::move(item));
  }
  return json;
}

std::optional<DataType> type_from_json(const Json& json) {
  std::optional<DataType> type = parse_type(json);
  return type && model::validate(*type).ok() ? type : std::nullopt;
}

bool same_type(const DataType& a, const DataType& b) {
  if (a.root != b.root || a.nullable != b.nullable) return false;
  switch (a.root) {
    case TypeRoot::kTime:
      return true;
    case TypeRoot::kArray:
      return same_type(a.element(), b.element());
    case TypeRoot::kMap:
      return same_type(a.key().not_null(), b.key().not_null()) && same_type(a.value(), b.value());
    case TypeRoot::kRow:
      return std::ranges::equal(a.fields, b.fields, [](const model::DataField& x, const model::DataField& y) {
        return x.name == y.name && same_type(x.type, y.type);
      });
    default:
      return a.length == b.length && a.precision == b.precision && a.scale == b.scale;
  }
}

}  // namespace strom::paimon
