// Reads Kafka Connect's JSON, in which every record carries its schema.
#include <set>

#include "base/display_text.h"
#include "ingest/topic/decoders.h"
#include "ingest/topic/json_fields.h"

namespace strom::ingest::topic {

namespace {

Result<size_t> add_connect_node(const Json& schema, Shape& shape) {
  if (shape.nodes.size() > kMaxSchemaNodes)
    return make_error(kBadRecord, "the schema has more than {} types", kMaxSchemaNodes);
  const std::string type = text_member(schema, "type");
  const std::string name = text_member(schema, "name");
  ShapeNode node{.nullable = json::member(schema, "optional") == true};
  const auto add_member = [&](const Json& member) -> Status {
    const size_t index = STROM_TRY(add_connect_node(member, shape));
    node.members.push_back({text_member(member, "field"), index, !shape[index].nullable});
    return {};
  };
  if (const auto primitive = connect_primitive(type)) {
    node.scalar = connect_logical(name, *primitive, text_members(json::member(schema, "parameters")))
                      .value_or(Scalar{*primitive});
  } else if (name == kVariableDecimalName) {
    node.scalar.form = Scalar::Form::kVariableDecimal;
  } else if (type == "struct") {
    node.kind = ShapeNode::Kind::kRecord;
    std::set<std::string> names;
    for (const Json& field : json::member(schema, "fields")) {
      STROM_TRY(add_member(field));
      if (!names.insert(node.members.back().name).second)
        return make_error(kBadRecord, "duplicate field '{}' in the schema",
                          excerpt(node.members.back().name));
    }
  } else if (type == "array") {
    node.kind = ShapeNode::Kind::kArray;
    STROM_TRY(add_member(json::member(schema, "items")));
  } else if (type == "map") {
    node.kind = ShapeNode::Kind::kMap;
    STROM_TRY(add_member(json::member(schema, "keys")));
    STROM_TRY(add_member(json::member(schema, "values")));
  } else {
    return make_error(kBadRecord, "unknown type '{}' in the record's schema", excerpt(type));
  }
  return shape.add(std::move(node));
}

class ConnectJsonDecoder final : public Decoder {
 public:
  explicit ConnectJsonDecoder(Naming naming)
      : naming_(std::move(naming)), untyped_(make_json_decoder(naming_)) {}

  Result<Record> decode(ByteView bytes, const Columns& columns) override {
    const std::string_view text = as_text(bytes);
    // The schema is most of a record, and is not parsed again while it stays the same.
    if (layout_ && text.starts_with(start_) && text.ends_with('}')) {
      const Result<Json> payload =
          parse_document(text.substr(start_.size(), text.size() - start_.size() - 1));
      if (payload.ok()) return read(*payload);
    }
    const Json document = STROM_TRY(parse_document(text));
    if (document.size() != 2 || !document.contains("schema") || !document.contains("payload"))
      return make_error(kBadRecord,
                        "expected only the fields 'schema' and 'payload'; plain JSON needs --format json");
    const Json& schema = json::member(document, "schema");
    const Json& payload = json::member(document, "payload");
    if (schema.is_null()) return untyped_->decode(as_bytes(text::json_source_text(payload)), columns);
    STROM_TRY(compile(schema));
    return read(payload);
  }

 private:
  Status compile(const Json& schema) {
    std::string start = fmt::format(R"({{"schema":{},"payload":)", text::json_source_text(schema));
    if (start == start_) return {};
    Shape shape;
    shape.root = STROM_TRY(add_connect_node(schema, shape));
    shape.nodes[shape.root].nullable = true;
    Result<Layout> layout = Layout::make(std::move(shape), naming_);
    if (!layout.ok()) return Error{kBadRecord, layout.error().message};
    layout_ = *std::move(layout);
    start_ = std::move(start);
    return {};
  }

  Result<Record> read(const Json& payload) const {
    const Shape& shape = layout_->shape();
    TypedReading reading;
    return layout_->flatten(STROM_TRY(read_typed(shape, shape.root, payload, reading)));
  }

  Naming naming_;
  std::unique_ptr<Decoder> untyped_;
  std::optional<Layout> layout_;
  std::string start_;  // what precedes the payload in a record of `layout_`
};

}  // namespace

std::unique_ptr<Decoder> make_connect_json_decoder(Naming naming) {
  return std::make_unique<ConnectJsonDecoder>(std::move(naming));
}

}  // namespace strom::ingest::topic
