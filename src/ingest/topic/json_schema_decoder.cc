// Reads JSON with a JSON Schema. Only the types and required properties that decide about columns are
// checked. Properties that the schema does not declare are read like plain JSON.
#include <algorithm>

#include "base/display_text.h"
#include "ingest/topic/decoders.h"
#include "ingest/topic/json_fields.h"

namespace strom::ingest::topic {

using model::DataType;

namespace {

Scalar json_schema_scalar(const Json& schema, const std::string& type) {
  std::optional<DataType> primitive = connect_primitive(text_member(schema, "connect.type"));
  if (!primitive)
    primitive = connect_primitive(type == "integer" ? "int64" : type == "number" ? "double" : type);
  if (!primitive) return {.form = Scalar::Form::kJson};
  const std::string format = type == "string" ? text_member(schema, "format") : "";
  if (format == "date") return {DataType::date(), Scalar::Form::kText};
  if (format == "date-time") return {DataType::timestamp_ltz(9), Scalar::Form::kText};
  return connect_logical(text_member(schema, "title"), *primitive,
                         text_members(json::member(schema, "connect.parameters")))
      .value_or(Scalar{*primitive});
}

// Returns the one type that a schema allows besides null, or "" if there are several.
std::string sole_type(const Json& schema, bool& nullable) {
  std::vector<std::string> types;
  for (const Json& type : json::member(schema, "type")) {
    if (type == "null") {
      nullable = true;
    } else if (type.is_string()) {
      types.push_back(type.get<std::string>());
    }
  }
  if (!types.empty()) return types.size() == 1 ? types[0] : "";
  nullable = true;
  if (schema.contains("properties")) return "object";
  const Json& symbols = json::member(schema, schema.contains("const") ? "const" : "enum");
  const bool strings = std::all_of(symbols.begin(), symbols.end(),
                                   [](const Json& one) { return one.is_string() || one.is_null(); });
  return strings && !symbols.empty() ? "string" : "";
}

// Builds a tree in which the layout flattens every record, so that no undeclared property is lost.
class JsonShapeBuilder {
 public:
  Result<Shape> build(const registry::SchemaText& text, bool envelope) && {
    for (const auto& reference : text.references)
      documents_[reference.name] = STROM_TRY(parse_document(reference.text));
    const Json root = STROM_TRY(parse_document(text.text));
    max_depth_ = kMaxFlattenedDepth + (envelope ? 1 : 0);
    shape_.root = STROM_TRY(add({&root, &root}, 0));
    return std::move(shape_);
  }

 private:
  struct Place {
    const Json* document;
    const Json* schema;
  };

  Result<Place> follow(Place from, const std::string& reference) const {
    const size_t hash = std::min(reference.find('#'), reference.size());
    const std::string name = reference.substr(0, hash);
    if (documents_.contains(name)) from.document = &documents_.at(name);
    try {
      const Json::json_pointer pointer(reference.substr(std::min(hash + 1, reference.size())));
      if (name.empty() || documents_.contains(name) || name == text_member(*from.document, "$id"))
        return Place{from.document, &from.document->at(pointer)};
    } catch (const Json::exception&) {
      return make_error(kTableStops, "the reference '{}' is not a JSON pointer into its schema",
                        excerpt(reference));
    }
    return make_error(kTableStops, "the schema of the reference '{}' was not found", excerpt(reference));
  }

  // Follows references, and alternatives of which only one is not null.
  Result<Place> resolve(Place place, bool& nullable) const {
    for (size_t step = 0; step < kMaxValueDepth; ++step) {
      if (const std::string reference = text_member(*place.schema, "$ref"); !reference.empty()) {
        place = STROM_TRY(follow(place, reference));
        continue;
      }
      std::vector<const Json*> branches;
      for (const char* keyword : {"oneOf", "anyOf", "allOf"}) {
        for (const Json& branch : json::member(*place.schema, keyword)) {
          const bool is_null = text_member(branch, "type") == "null";
          nullable = nullable || is_null;
          if (!is_null) branches.push_back(&branch);
        }
      }
      if (branches.size() != 1 || place.schema->contains("type") || place.schema->contains("properties"))
        return place;
      place.schema = branches[0];
    }
    return make_error(kTableStops, "the schema's references form a cycle");
  }

  Result<size_t> add(Place place, size_t depth) {
    if (shape_.nodes.size() > kMaxSchemaNodes)
      return make_error(kTableStops, "the schema has more than {} types", kMaxSchemaNodes);
    ShapeNode node{.nullable = false};
    place = STROM_TRY(resolve(place, node.nullable));
    const Json& schema = *place.schema;
    const std::string type = sole_type(schema, node.nullable);
    const Json& properties = json::member(schema, "properties");
    node.scalar = json_schema_scalar(schema, type);
    const bool flattens = type == "object" && properties.is_object() && !properties.empty() &&
                          depth < max_depth_ && std::ranges::count(enclosing_, &schema) == 0;
    if (text_member(schema, "title") == kVariableDecimalName) {
      node.scalar = {.form = Scalar::Form::kVariableDecimal};
    } else if (flattens || (depth == 0 && (type == "object" || type.empty()))) {
      STROM_TRY(add_properties(place, depth, node));
    } else if (type == "array" && depth <= max_depth_ && !schema.contains("prefixItems")) {
      const size_t items = STROM_TRY(add({place.document, &json::member(schema, "items")}, max_depth_ + 1));
      if (shape_[items].scalar.form != Scalar::Form::kJson) node.kind = ShapeNode::Kind::kArray;
      node.members = {{.node = items}};
    }
    if (node.kind == ShapeNode::Kind::kScalar && type.empty()) node.nullable = true;
    return shape_.add(std::move(node));
  }

  Status add_properties(Place place, size_t depth, ShapeNode& node) {
    const Json& properties = json::member(*place.schema, "properties");
    const Json& required = json::member(*place.schema, "required");
    node.kind = ShapeNode::Kind::kRecord;
    enclosing_.push_back(place.schema);
    for (auto property = properties.begin(); properties.is_object() && property != properties.end();
         ++property) {
      const size_t index = STROM_TRY(add({place.document, &*property}, depth + 1));
      node.members.push_back(
          {property.key(), index, std::count(required.begin(), required.end(), Json(property.key())) > 0});
    }
    enclosing_.pop_back();
    return {};
  }

  std::map<std::string, Json> documents_;
  std::vector<const Json*> enclosing_;
  size_t max_depth_ = 0;
  Shape shape_;
};

struct UndeclaredFields {
  const Shape& shape;
  const Columns& columns;
  Record& record;

  Status add(size_t index, const std::string& parent, const Json& json, size_t depth) {
    const ShapeNode& node = shape[index];
    if (node.kind != ShapeNode::Kind::kRecord || !json.is_object()) return {};
    for (auto property = json.begin(); property != json.end(); ++property) {
      const auto member = std::ranges::find(node.members, property.key(), &ShapeNode::Member::name);
      const std::string name = nested_name(parent, property.key());
      STROM_TRY(member == node.members.end() ? add_untyped(name, *property, columns, depth + 1, record)
                                             : add(member->node, name, *property, depth + 1));
    }
    return {};
  }
};

class JsonSchemaDecoder final : public Decoder {
 public:
  JsonSchemaDecoder(Layout layout, Naming naming) : layout_(std::move(layout)), naming_(std::move(naming)) {}

  Result<Record> decode(ByteView bytes, const Columns& columns) override {
    const Json document = STROM_TRY(parse_document(as_text(bytes)));
    const Shape& shape = layout_.shape();
    TypedReading reading{.skips_undeclared = true};
    format::Value raw = STROM_TRY(read_typed(shape, shape.root, document, reading));
    Record record = STROM_TRY(layout_.flatten(std::move(raw)));
    size_t row = shape.root;
    if (naming_.envelope)
      row = std::ranges::find(shape[row].members, "after", &ShapeNode::Member::name)->node;
    UndeclaredFields undeclared{shape, columns, record};
    STROM_TRY(undeclared.add(row, naming_.prefix,
                             naming_.envelope ? json::member(document, "after") : document, 0));
    return record;
  }

 private:
  Layout layout_;
  Naming naming_;
};

}  // namespace

Result<std::unique_ptr<Decoder>> make_json_schema_decoder(const registry::SchemaText& text,
                                                          const Naming& naming) {
  Result<Shape> shape = JsonShapeBuilder().build(text, naming.envelope);
  if (!shape.ok()) return Error{kTableStops, shape.error().message};
  Layout layout = STROM_TRY(Layout::make(*std::move(shape), naming));
  return {std::make_unique<JsonSchemaDecoder>(std::move(layout), naming)};
}

}  // namespace strom::ingest::topic
