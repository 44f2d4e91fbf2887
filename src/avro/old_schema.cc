#include "avro/old_schema.h"

#include <algorithm>
#include <array>
#include <set>

namespace strom::avro {
namespace {

constexpr std::array<std::string_view, 14> kAvroKindNames = {"null",   "boolean", "int",    "long",   "float",
                                                             "double", "bytes",   "string", "record", "enum",
                                                             "array",  "map",     "fixed",  "union"};

std::optional<AvroKind> find_avro_kind(std::string_view name) {
  const auto found = std::ranges::find(kAvroKindNames, name);
  if (found == kAvroKindNames.end()) return std::nullopt;
  return static_cast<AvroKind>(found - kAvroKindNames.begin());
}

Error invalid_avro_schema(std::string_view reason) {
  return make_error(ErrorCode::kCorruptRecord, "invalid Avro schema: {}", reason);
}

// Null if absent.
const nlohmann::json& avro_attribute(const nlohmann::json& json, const char* name) {
  static const nlohmann::json kAbsent;
  const auto found = json.find(name);
  return found == json.end() ? kAbsent : *found;
}

}  // namespace

std::string_view avro_kind_name(AvroKind kind) { return kAvroKindNames[static_cast<size_t>(kind)]; }

Result<AvroSchema> AvroSchema::compile(const nlohmann::json& json) {
  AvroSchema schema;
  STROM_TRY(schema.add(json, "", 0));
  return schema;
}

size_t AvroSchema::add_kind(AvroKind kind) {
  types_.push_back({.kind = kind});
  return types_.size() - 1;
}

Result<size_t> AvroSchema::add(const nlohmann::json& json, const std::string& space, int depth) {
  if (depth > kMaxAvroDepth)
    return invalid_avro_schema(fmt::format("nested more than {} levels deep", kMaxAvroDepth));
  if (json.is_string()) return add_reference(json.get<std::string>(), space);
  if (json.is_array()) {
    const size_t type = add_kind(AvroKind::kUnion);
    for (const nlohmann::json& branch : json) {
      const size_t child = STROM_TRY(add(branch, space, depth + 1));
      if (types_[child].kind == AvroKind::kUnion) return invalid_avro_schema("a union contains a union");
      types_[type].children.push_back(child);
    }
    return type;
  }
  const nlohmann::json& name = avro_attribute(json, "type");
  if (name.is_null()) return invalid_avro_schema("a type is missing");
  const auto kind = name.is_string() ? find_avro_kind(name.get<std::string>()) : std::nullopt;
  if (kind == AvroKind::kRecord || kind == AvroKind::kEnum || kind == AvroKind::kFixed)
    return add_named(*kind, json, space, depth);
  if (kind != AvroKind::kArray && kind != AvroKind::kMap) return add(name, space, depth + 1);
  const size_t type = add_kind(*kind);
  const char* attribute = kind == AvroKind::kArray ? "items" : "values";
  const size_t child = STROM_TRY(add(avro_attribute(json, attribute), space, depth + 1));
  types_[type].children.push_back(child);
  return type;
}

Result<size_t> AvroSchema::add_reference(const std::string& name, const std::string& space) {
  if (const auto kind = find_avro_kind(name); kind && *kind <= AvroKind::kString) return add_kind(*kind);
  auto found = names_.find(space + "." + name);
  if (found == names_.end()) found = names_.find(name);
  if (found == names_.end()) return invalid_avro_schema(fmt::format("unknown type '{:.100}'", name));
  return found->second;
}

Result<size_t> AvroSchema::add_named(AvroKind kind, const nlohmann::json& json, std::string space,
                                     int depth) {
  constexpr size_t kMaxNameLength = 1024;  // a namespace is repeated in every name below it
  if (!avro_attribute(json, "name").is_string())
    return invalid_avro_schema(fmt::format("a {} has no name", avro_kind_name(kind)));
  std::string name = json["name"].get<std::string>();
  if (const size_t dot = name.rfind('.'); dot != std::string::npos) {
    space = name.substr(0, dot);
  } else {
    if (avro_attribute(json, "namespace").is_string()) space = json["namespace"].get<std::string>();
    if (!space.empty()) name = space + "." + name;
  }
  if (name.size() > kMaxNameLength)
    return invalid_avro_schema(fmt::format("a name is longer than {} bytes", kMaxNameLength));
  const size_t type = add_kind(kind);
  if (!names_.emplace(name, type).second)
    return invalid_avro_schema(fmt::format("duplicate type '{}'", name));

  if (kind == AvroKind::kRecord) {
    STROM_TRY(add_fields(type, avro_attribute(json, "fields"), space, depth));
  } else if (kind == AvroKind::kFixed) {
    const nlohmann::json& size = avro_attribute(json, "size");
    if (!size.is_number_integer() || size.get<int64_t>() < 0)
      return invalid_avro_schema(fmt::format("fixed '{}' has no valid size", name));
    types_[type].size = size.get<size_t>();
  } else {
    const nlohmann::json& symbols = avro_attribute(json, "symbols");
    if (!symbols.is_array() ||
        !std::all_of(symbols.begin(), symbols.end(), [](const auto& s) { return s.is_string(); }))
      return invalid_avro_schema(fmt::format("enum '{}' has no list of symbols", name));
    types_[type].symbols = symbols.get<std::vector<std::string>>();
  }
  return type;
}

Status AvroSchema::add_fields(size_t record, const nlohmann::json& fields, const std::string& space,
                              int depth) {
  if (!fields.is_array()) return invalid_avro_schema("a record has no list of fields");
  std::set<std::string> names;
  for (const nlohmann::json& json : fields) {
    if (!avro_attribute(json, "name").is_string()) return invalid_avro_schema("a field has no name");
    AvroField field{.name = json["name"].get<std::string>()};
    if (!names.insert(field.name).second)
      return invalid_avro_schema(fmt::format("duplicate field '{:.100}'", field.name));
    field.type = STROM_TRY(add(avro_attribute(json, "type"), space, depth + 1));
    if (json.contains("default")) field.default_value.emplace(json["default"]);
    types_[record].fields.push_back(std::move(field));
  }
  return {};
}

}  // namespace strom::avro
