#include "avro/schema.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <set>

#include "avro/names.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "json/object.h"

namespace strom::avro {

namespace {

using Json = json::Sorted;
using json::count_member;
using json::member;
using json::text_member;

constexpr int kMaxSchemaDepth = 100;
constexpr size_t kMaxFullNameBytes = 1024;
constexpr size_t kMaxAvroTypes = 100'000;
constexpr size_t kMaxAvroAliases = 100;

template <class... Args>
Error invalid_schema(fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kCorruptRecord, format, std::forward<Args>(args)...);
}

struct LogicalRule {
  std::string_view name;
  AvroLogical logical;
  AvroKind kind;
  size_t size = 0;
};

constexpr LogicalRule kLogicalRules[] = {
    {"uuid", AvroLogical::kUuid, AvroKind::kString},
    {"uuid", AvroLogical::kUuid, AvroKind::kFixed, 16},
    {"duration", AvroLogical::kDuration, AvroKind::kFixed, 12},
    {"date", AvroLogical::kDate, AvroKind::kInt},
    {"time-millis", AvroLogical::kTimeMillis, AvroKind::kInt},
    {"time-micros", AvroLogical::kTimeMicros, AvroKind::kLong},
    {"timestamp-millis", AvroLogical::kTimestampMillis, AvroKind::kLong},
    {"timestamp-micros", AvroLogical::kTimestampMicros, AvroKind::kLong},
    {"timestamp-nanos", AvroLogical::kTimestampNanos, AvroKind::kLong},
    {"local-timestamp-millis", AvroLogical::kLocalTimestampMillis, AvroKind::kLong},
    {"local-timestamp-micros", AvroLogical::kLocalTimestampMicros, AvroKind::kLong},
    {"local-timestamp-nanos", AvroLogical::kLocalTimestampNanos, AvroKind::kLong}};

void read_decimal(const Json& json, AvroType& type) {
  const int32_t precision = count_member(json, "precision");
  const int32_t scale = json.contains("scale") ? count_member(json, "scale") : 0;
  const double fixed_digits = (8 * static_cast<double>(type.size) - 1) * std::log10(2.0);
  const bool fits =
      type.kind == AvroKind::kBytes || (type.kind == AvroKind::kFixed && precision <= fixed_digits);
  if (!fits || precision < 1 || scale < 0 || scale > precision) return;
  type.logical = AvroLogical::kDecimal;
  type.precision = precision;
  type.scale = scale;
}

void read_properties(const Json& json, AvroType& type) {
  const std::string logical = text_member(json, "logicalType");
  if (logical == "decimal") read_decimal(json, type);
  for (const LogicalRule& rule : kLogicalRules) {
    if (rule.name == logical && rule.kind == type.kind && rule.size == type.size) type.logical = rule.logical;
  }
  type.connect_name = text_member(json, "connect.name");
  type.connect_type = text_member(json, "connect.type");
  const Json& parameters = member(json, "connect.parameters");
  if (!parameters.is_object()) return;
  for (const auto& [key, value] : parameters.items()) type.connect_parameters[key] = json::unquoted(value);
}

Result<std::vector<std::string>> read_names(const Json& json, std::string_view key, size_t limit) {
  const Json& list = member(json, key);
  if (list.is_null()) return std::vector<std::string>();
  if (list.is_array() && list.size() <= limit && std::ranges::all_of(list, &Json::is_string))
    return list.get<std::vector<std::string>>();
  return invalid_schema("expected '{}' of {} to be an array of at most {} strings", key,
                        excerpt(text_member(json, "name")), limit);
}

Status read_symbols(const Json& json, bool strict, AvroType& type) {
  if (member(json, "symbols").is_null())
    return invalid_schema("enum {} has no 'symbols'", excerpt(type.name));
  type.symbols = STROM_TRY(read_names(json, "symbols", kMaxAvroTypes));
  if (!strict) return {};
  if (std::set<std::string_view>(type.symbols.begin(), type.symbols.end()).size() < type.symbols.size())
    return invalid_schema("enum {} has a duplicate symbol", excerpt(type.name));
  if (!member(json, "default").is_string()) return {};
  type.default_symbol = text_member(json, "default");
  if (contains(type.symbols, *type.default_symbol)) return {};
  return invalid_schema("the default of enum {} is not one of its symbols", excerpt(type.name));
}

class AvroParser {
 public:
  AvroParser(std::vector<AvroType>& types, bool strict) : types_(types), strict_(strict) {}

  Result<AvroTypeIndex> add_text(std::string_view text) {
    first_of_text_ = types_.size();
    const Json json = STROM_TRY(json::parse(text));
    return add(json, "", 0);
  }

  Result<AvroTypeIndex> add(const Json& json, const std::string& space, int depth) {
    if (depth > kMaxSchemaDepth)
      return invalid_schema("types are nested more than {} levels deep", kMaxSchemaDepth);
    if (types_.size() >= kMaxAvroTypes)
      return invalid_schema("the schema has more than {} types", kMaxAvroTypes);
    if (json.is_array()) return add_union(json, space, depth);
    if (!strict_ && member(json, "type").is_structured()) return add(member(json, "type"), space, depth + 1);
    const std::string name = json.is_string() ? json.get<std::string>() : text_member(json, "type");
    if (name.empty()) return invalid_schema("expected a type, found {}", excerpt(json::print(json)));
    if (const auto kind = avro_primitive(name)) return push({.kind = *kind}, json);
    if (json.is_string()) return find(name, space);
    if (name == "record" || name == "error") return add_record(json, space, depth);
    if (name == "enum") return declare(AvroKind::kEnum, json, space);
    if (name == "fixed") return declare(AvroKind::kFixed, json, space);
    if (name != "array" && name != "map") return find(name, space);
    const bool array = name == "array";
    const AvroTypeIndex child = STROM_TRY(add(member(json, array ? "items" : "values"), space, depth + 1));
    return push({.kind = array ? AvroKind::kArray : AvroKind::kMap, .children = {child}}, json);
  }

 private:
  Result<std::vector<std::string>> read_aliases(const Json& json) const {
    return strict_ ? read_names(json, "aliases", kMaxAvroAliases) : std::vector<std::string>();
  }

  AvroTypeIndex push(AvroType type, const Json& json) {
    read_properties(json, type);
    types_.push_back(std::move(type));
    return types_.size() - 1;
  }

  Result<AvroTypeIndex> find(const std::string& name, const std::string& space) {
    auto found = names_.find(avro_full_name(name, space));
    if (found == names_.end()) found = names_.find(name);
    if (found == names_.end())
      return invalid_schema("unknown type {}; define it before its use, or add a reference", excerpt(name));
    if (std::ranges::binary_search(open_records_, found->second))
      lowest_reached_ = std::min(lowest_reached_, found->second);
    return found->second;
  }

  Result<AvroTypeIndex> add_union(const Json& json, const std::string& space, int depth) {
    constexpr const char* kNested = "a union cannot directly contain a union";
    AvroType type{.kind = AvroKind::kUnion};
    std::set<std::pair<AvroKind, std::string>> seen;
    for (const Json& branch : json) {
      if (branch.is_array()) return invalid_schema(kNested);
      type.children.push_back(STROM_TRY(add(branch, space, depth + 1)));
      const AvroType& added = types_[type.children.back()];
      if (added.kind == AvroKind::kUnion) return invalid_schema(kNested);  // It was wrapped.
      if (!strict_ || seen.emplace(added.kind, added.name).second) continue;
      return invalid_schema("duplicate {} in a union",
                            excerpt(added.name.empty() ? avro_kind_name(added.kind) : added.name));
    }
    return push(std::move(type), json);
  }

  // A text may define a name again that a reference has defined, since several may embed the same type.
  Result<AvroTypeIndex> declare(AvroKind kind, const Json& json, const std::string& space) {
    AvroType type{.kind = kind, .name = avro_declared_name(json, space)};
    const bool reserved = avro_simple_name(type.name).empty() || avro_primitive(type.name);
    if (!member(json, "name").is_string() || (strict_ && reserved) || type.name.size() > kMaxFullNameBytes) {
      return invalid_schema("invalid {} name '{}'; expected 1 to {} bytes that name no primitive type",
                            avro_kind_name(kind), excerpt(type.name), kMaxFullNameBytes);
    }
    if (const auto known = names_.find(type.name); known != names_.end() && known->second >= first_of_text_)
      return invalid_schema("duplicate definition of {}", excerpt(type.name));
    for (const std::string& alias : STROM_TRY(read_aliases(json)))
      type.aliases.push_back(avro_full_name(alias, avro_namespace(type.name)));
    if (kind == AvroKind::kEnum) STROM_TRY(read_symbols(json, strict_, type));
    if (kind == AvroKind::kFixed) {
      const int32_t size = count_member(json, "size");
      if (size < 0) return invalid_schema("fixed {} has no valid 'size'", excerpt(type.name));
      type.size = static_cast<size_t>(size);
    }
    names_[type.name] = types_.size();
    return push(std::move(type), json);
  }

  // Avro has no forward references, so parsing is a depth-first search, and Tarjan's algorithm finds the
  // cycles on the way.
  Result<AvroTypeIndex> add_record(const Json& json, const std::string& space, int depth) {
    const AvroTypeIndex index = STROM_TRY(declare(AvroKind::kRecord, json, space));
    const size_t open = open_records_.size();
    open_records_.push_back(index);
    const AvroTypeIndex outer = std::exchange(lowest_reached_, SIZE_MAX);
    STROM_TRY(add_fields(index, member(json, "fields"), depth));
    types_[index].recursive = lowest_reached_ <= index;
    if (lowest_reached_ >= index) open_records_.resize(open);
    lowest_reached_ = std::min(outer, lowest_reached_);
    return index;
  }

  Status add_fields(AvroTypeIndex record, const Json& fields, int depth) {
    const std::string name = types_[record].name;
    if (!fields.is_array()) return invalid_schema("record {} has no array 'fields'", excerpt(name));
    std::set<std::string> seen;
    for (const Json& json : fields) {
      AvroField field{.name = text_member(json, "name")};
      if (!member(json, "name").is_string() || (strict_ && field.name.empty()) || !json.contains("type"))
        return invalid_schema("a field of record {} lacks its 'name' or 'type'", excerpt(name));
      if (!seen.insert(field.name).second)
        return invalid_schema("duplicate field {} in record {}", excerpt(field.name), excerpt(name));
      field.type = STROM_TRY(add(member(json, "type"), avro_namespace(name), depth + 1));
      field.aliases = STROM_TRY(read_aliases(json));
      if (json.contains("default")) field.default_value.emplace(member(json, "default"));
      types_[record].fields.push_back(std::move(field));
    }
    return {};
  }

  std::vector<AvroType>& types_;
  bool strict_;
  std::map<std::string, AvroTypeIndex> names_;
  AvroTypeIndex first_of_text_ = 0;
  std::vector<AvroTypeIndex> open_records_;  // Their cycles may still grow. They are in ascending order.
  AvroTypeIndex lowest_reached_ = SIZE_MAX;  // among those, from the record that is being parsed
};

}  // namespace

std::string_view avro_kind_name(AvroKind kind) {
  constexpr std::array kNames = {"null",   "boolean", "int",  "long",  "float", "double", "bytes",
                                 "string", "record",  "enum", "array", "map",   "fixed",  "union"};
  return kNames.at(static_cast<size_t>(kind));
}

Result<AvroSchema> parse_schema(std::string_view text, const std::vector<SchemaReference>& references) {
  AvroSchema parsed;
  AvroParser parser(parsed.types, /*strict=*/true);
  for (const SchemaReference& reference : references) {
    const auto added = parser.add_text(reference.text);
    if (!added.ok())
      return invalid_schema("reference {}: {}", excerpt(reference.name), added.error().message);
  }
  parsed.root_index = STROM_TRY(parser.add_text(text));
  return parsed;
}

Result<AvroSchema> parse_file_schema(const Json& schema) {
  AvroSchema parsed;
  const auto root = AvroParser(parsed.types, /*strict=*/false).add(schema, "", 0);
  if (!root.ok()) return invalid_schema("invalid Avro schema: {}", root.error().message);
  parsed.root_index = *root;
  return parsed;
}

}  // namespace strom::avro
