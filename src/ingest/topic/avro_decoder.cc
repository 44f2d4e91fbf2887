// Maps Avro schemas to columns, and Avro values to rows.
#include <algorithm>

#include "avro/value_reader.h"
#include "ingest/topic/avro_scalar.h"
#include "ingest/topic/decoders.h"
#include "ingest/topic/shape.h"
#include "registry/avro_schema.h"

namespace strom::ingest::topic {

using avro::AvroKind;
using avro::AvroSchema;
using avro::AvroType;
using format::Value;
using model::DataType;

namespace {

DataType avro_primitive(const AvroType& type) {
  switch (type.kind) {
    case AvroKind::kBoolean:
      return DataType::boolean();
    case AvroKind::kInt:
      if (type.connect_type == "int8") return DataType::tiny_int();
      return type.connect_type == "int16" ? DataType::small_int() : DataType::integer();
    case AvroKind::kLong:
      return DataType::big_int();
    case AvroKind::kFloat:
      return DataType::float32();
    case AvroKind::kDouble:
      return DataType::float64();
    case AvroKind::kBytes:
    case AvroKind::kFixed:
      return DataType::bytes();
    default:
      return DataType::string();
  }
}

ShapeNode avro_union_node(const AvroSchema& schema, const AvroType& type) {
  ShapeNode all{.kind = ShapeNode::Kind::kUnion};
  ShapeNode optional{.kind = ShapeNode::Kind::kOptional};
  for (const size_t index : type.children) {
    const AvroType& branch = schema[index];
    all.members.push_back(
        {branch.name.empty() ? std::string(avro_kind_name(branch.kind)) : branch.name, index});
    if (branch.kind != AvroKind::kNull) optional.members.push_back(all.members.back());
  }
  return optional.members.size() == 1 ? optional : all;
}

// A type and its node have the same index. One more node stands for the keys of maps.
Shape avro_shape(const AvroSchema& schema) {
  using enum ShapeNode::Kind;
  Shape shape{.root = schema.root_index};
  for (const AvroType& type : schema.types) {
    ShapeNode node{.scalar = avro_scalar(type)};
    if (type.name == kVariableDecimalName && type.fields.size() == 2) {
      node.scalar = {.form = Scalar::Form::kVariableDecimal};
    } else if (type.kind == AvroKind::kRecord) {
      node.kind = kRecord;
      for (const avro::AvroField& field : type.fields) node.members.push_back({field.name, field.type});
    } else if (type.kind == AvroKind::kArray) {
      node = {.kind = kArray, .members = {{.node = type.children[0]}}};
    } else if (type.kind == AvroKind::kMap) {
      node = {.kind = kMap, .members = {{.node = schema.types.size()}, {.node = type.children[0]}}};
    } else if (type.kind == AvroKind::kUnion) {
      node = avro_union_node(schema, type);
    }
    shape.add(std::move(node));
  }
  shape.add({});
  return shape;
}

// Makes the values that Layout::flatten() takes, for avro::ValueReader.
struct AvroValueBuilder : DecodeBudget {
  using Value = format::Value;
  using Values = std::vector<Value>;

  const Shape& shape;

  Status enter(const AvroType&, size_t depth) { return spend(sizeof(Value), depth); }
  static Value integer(const AvroType&, int64_t number) { return Value(number); }
  static Value string(ByteView text) { return Value(to_string(text)); }
  static Result<Value> key(ByteView text) { return Value(to_string(text)); }
  static Value bytes(ByteView bytes) { return Value(Buffer(bytes.begin(), bytes.end())); }
  static Value record(const AvroType&, Values&& fields) { return Value(format::RowValue{std::move(fields)}); }
  static Value array(Values&& items) { return Value(format::ArrayValue{std::move(items)}); }
  static Value map(Values&& keys, Values&& values) {
    return Value(format::MapValue{std::move(keys), std::move(values)});
  }

  Result<Value> branch(size_t index, size_t branch, Value&& value) const {
    if (value.is_null() || shape.nodes[index].kind == ShapeNode::Kind::kOptional) return std::move(value);
    format::RowValue tagged{{Value(static_cast<int64_t>(branch))}};
    tagged.fields.push_back(std::move(value));
    return Value(std::move(tagged));
  }
};

class AvroDecoder final : public Decoder {
 public:
  AvroDecoder(AvroSchema schema, Layout layout) : schema_(std::move(schema)), layout_(std::move(layout)) {}

  Result<Record> decode(ByteView bytes, const Columns&) override {
    // Confluent's serializers write a value of the schema "bytes" without its length.
    if (schema_.root().kind == AvroKind::kBytes && schema_.root().logical == avro::AvroLogical::kNone)
      return layout_.flatten(Buffer(bytes.begin(), bytes.end()));
    avro::BinaryInput input(bytes);
    AvroValueBuilder builder{{}, layout_.shape()};
    Value raw = STROM_TRY(avro::ValueReader(schema_, input, builder).read());
    if (!input.rest().empty())
      return make_error(kBadRecord, "{} bytes follow the Avro value", input.rest().size());
    return layout_.flatten(std::move(raw));
  }

 private:
  AvroSchema schema_;
  Layout layout_;
};

}  // namespace

Scalar avro_scalar(const AvroType& type) {
  using enum avro::AvroLogical;
  const DataType primitive = avro_primitive(type);
  if (auto logical = connect_logical(type.connect_name, primitive, type.connect_parameters)) return *logical;
  switch (type.logical) {
    case kDecimal:
      return Scalar::decimal(type.precision, type.scale);
    case kUuid:
      return {.form = type.kind == AvroKind::kFixed ? Scalar::Form::kUuid : Scalar::Form::kPlain};
    case kDate:
      return {DataType::date()};
    case kTimeMillis:
      return Scalar::time(3);
    case kTimeMicros:
      return Scalar::time(6);
    case kTimestampMillis:
      return Scalar::instant(3);
    case kTimestampMicros:
      return Scalar::instant(6);
    case kTimestampNanos:
      return Scalar::instant(9);
    case kLocalTimestampMillis:
      return Scalar::timestamp(3);
    case kLocalTimestampMicros:
      return Scalar::timestamp(6);
    case kLocalTimestampNanos:
      return Scalar::timestamp(9);
    default:
      return {primitive};
  }
}

Result<std::unique_ptr<Decoder>> make_avro_decoder(const registry::SchemaText& text, const Naming& naming) {
  Result<AvroSchema> schema = registry::parse_avro_schema(text);
  if (!schema.ok()) return Error{kTableStops, schema.error().message};
  Layout layout = STROM_TRY(Layout::make(avro_shape(*schema), naming));
  return {std::make_unique<AvroDecoder>(*std::move(schema), std::move(layout))};
}

}  // namespace strom::ingest::topic
