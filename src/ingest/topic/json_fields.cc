#include "ingest/topic/json_fields.h"

#include "base/display_text.h"
#include "ingest/topic/column_fit.h"
#include "model/number_types.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;
using model::TypeRoot;

namespace {

// text::parse_json() keeps a number that is not an integer as binary text.
bool is_json_number(const Json& json) { return json.is_number() || json.is_binary(); }

Error wrong_json(std::string_view expected, const Json& json) {
  return make_error(kBadRecord, "expected {}, found {}", expected, excerpt(text::json_source_text(json)));
}

Result<Value> json_as(const Json& json, const DataType& type) {
  if (type.root == TypeRoot::kBigInt && json.is_number() &&
      (!json.is_number_unsigned() || json.get<int64_t>() >= 0))
    return Value(json.get<int64_t>());
  return text::value_from(
      json, type, [](std::string_view text, const DataType& leaf, bool is_string) -> Result<Value> {
        if (!is_string && (leaf.root == TypeRoot::kBytes || leaf.root == TypeRoot::kBinary))
          return make_error(kBadRecord, "expected a base64 string, found {}", excerpt(text));
        if (is_string && model::is_integer(leaf.root))
          return convert_to(std::string(text), DataType::string(), leaf);
        return parse_exact(text, leaf);
      });
}

// Every value has a type that holds it.
const DataType& inferred_type(const Json& json) {
  static const DataType kBoolean = DataType::boolean();
  static const DataType kBigInt = DataType::big_int();
  static const DataType kDouble = DataType::float64();
  static const DataType kString = DataType::string();
  if (json.is_boolean()) return kBoolean;
  if (json.is_number() && json_as(json, kBigInt).ok()) return kBigInt;
  return json.is_binary() && json_as(json, kDouble).ok() ? kDouble : kString;
}

// Whether an object is stored whole in this column. It is not if its fields got their columns first.
bool takes_objects(const Columns& columns, size_t position) {
  const std::string prefix = nested_name(columns[position].name, "");
  for (size_t i = 0; i < position; ++i) {
    if (columns[i].name.starts_with(prefix)) return false;
  }
  return true;
}

Result<Value> read_json_scalar(const Scalar& scalar, const Json& json) {
  using enum Scalar::Form;
  const DataType& type = scalar.type;
  if (scalar.form == kJson || (scalar.form == kDecimal && is_json_number(json)))
    return Value(text::json_source_text(json));
  if (scalar.form == kDecimal) return json_as(json, DataType::bytes());
  if (scalar.form == kVariableDecimal)
    return json_as(json, DataType::row({{"scale", DataType::big_int()}, {"value", DataType::bytes()}}));
  if (scalar.form == kText || (scalar.form == kPlain && type.root == TypeRoot::kString)) {
    if (!json.is_string()) return wrong_json("a string", json);
    return Value(json.get<std::string>());
  }
  if (scalar.form == kTicks || model::is_integer(type.root) || type.root == TypeRoot::kDate) {
    if (!is_json_number(json)) return wrong_json("an integer", json);
    return json_as(json, DataType::big_int());
  }
  if (type.root == TypeRoot::kBoolean && !json.is_boolean()) return wrong_json("a boolean", json);
  if (model::is_number(type.root) && !is_json_number(json) && json != "NaN" && json != "Infinity" &&
      json != "-Infinity")
    return wrong_json("a number", json);
  return json_as(json, type);
}

Result<Value> read_json_record(const Shape& shape, const ShapeNode& node, const Json& json,
                               TypedReading& reading) {
  if (!json.is_object()) return wrong_json("an object", json);
  STROM_TRY(reading.budget.spend(node.members.size() * sizeof(Value)));
  format::RowValue row;
  row.fields.reserve(node.members.size());
  size_t declared = 0;
  auto next = json.begin();
  for (const ShapeNode::Member& member : node.members) {
    if (next == json.end() || next.key() != member.name) next = json.find(member.name);
    if (next == json.end()) {
      if (member.required)
        return make_error(kBadRecord, "the required field '{}' is missing", excerpt(member.name));
      row.fields.emplace_back();
      continue;
    }
    Result<Value> value = read_typed(shape, member.node, *next++, reading);
    if (!value.ok())
      return make_error(kBadRecord, "field '{}': {}", excerpt(member.name), value.error().message);
    row.fields.push_back(*std::move(value));
    ++declared;
  }
  if (!reading.skips_undeclared && declared != json.size())
    return wrong_json("only the fields of the schema", json);
  return Value(std::move(row));
}

// Connect writes a map as an object if its keys are strings, and otherwise as an array of pairs.
Result<Value> read_json_map(const Shape& shape, const ShapeNode& node, const Json& json,
                            TypedReading& reading) {
  if (!json.is_structured()) return wrong_json("a map", json);
  format::MapValue map;
  for (auto entry = json.begin(); entry != json.end(); ++entry) {
    if (json.is_array() && (!entry->is_array() || entry->size() != 2))
      return wrong_json("a key and a value", *entry);
    const Json key = json.is_array() ? entry->front() : Json(entry.key());
    map.keys.push_back(STROM_TRY(read_typed(shape, node.members[0].node, key, reading)));
    map.values.push_back(STROM_TRY(
        read_typed(shape, node.members[1].node, json.is_array() ? entry->back() : *entry, reading)));
  }
  return Value(std::move(map));
}

}  // namespace

Result<Json> parse_document(std::string_view text) {
  // The parser would take a NUL for the end of the text.
  if (!text.contains('\0')) {
    Result<Json> object = text::parse_json_record(text);
    if (object.ok()) return object;
    if (Result<Json> other = text::parse_json(text, DataType::string()); other.ok()) return other;
    if (is_utf8(text)) return object;
  }
  return make_error(kBadRecord, "expected JSON, found '{}'; check --format", excerpt(text));
}

ConnectParameters text_members(const Json& object) {
  ConnectParameters members;
  for (auto member = object.begin(); object.is_object() && member != object.end(); ++member) {
    if (member->is_string()) members.emplace(member.key(), member->get<std::string>());
  }
  return members;
}

Status add_untyped(const std::string& name, const Json& json, const Columns& columns, size_t depth,
                   Record& record) {
  if (json.is_null()) return {};
  if (record.fields.size() >= kMaxColumns || name.size() > kMaxColumnNameBytes) {
    return make_error(kBadRecord, "the record needs more than {} columns, or a name of more than {} bytes",
                      kMaxColumns, kMaxColumnNameBytes);
  }
  const std::optional<size_t> column = columns.find(name);
  if (json.is_object() && depth < kMaxFlattenedDepth && !(column && takes_objects(columns, *column))) {
    for (auto member = json.begin(); member != json.end(); ++member)
      STROM_TRY(add_untyped(nested_name(name, member.key()), *member, columns, depth + 1, record));
    return {};
  }
  const DataType& type = column ? columns[*column].type : inferred_type(json);
  record.fields.push_back(Field::of(name, type, json_as(json, type)));
  record.fields.back().inferred = !column;
  return {};
}

Result<Value> read_typed(const Shape& shape, size_t index, const Json& json, TypedReading& reading) {
  const ShapeNode& node = shape[index];
  if (json.is_null()) return node.nullable ? Result<Value>(Value()) : wrong_json("a value", json);
  if (node.kind == ShapeNode::Kind::kScalar) return read_json_scalar(node.scalar, json);
  if (node.kind == ShapeNode::Kind::kRecord) return read_json_record(shape, node, json, reading);
  if (node.kind == ShapeNode::Kind::kMap) return read_json_map(shape, node, json, reading);
  if (!json.is_array()) return wrong_json("an array", json);
  format::ArrayValue array;
  for (const Json& element : json)
    array.elements.push_back(STROM_TRY(read_typed(shape, node.members[0].node, element, reading)));
  return Value(std::move(array));
}

}  // namespace strom::ingest::topic
