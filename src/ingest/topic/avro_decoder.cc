// Reads Avro's binary encoding with the writer's schema.
#include <algorithm>

#include "avro/binary_input.h"
#include "ingest/topic/decoders.h"
#include "ingest/topic/shape.h"
#include "avro/schema.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;
using registry::AvroKind;
using registry::AvroSchema;
using registry::AvroType;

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

Scalar avro_scalar(const AvroType& type) {
  using enum registry::AvroLogical;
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
      for (const registry::AvroField& field : type.fields) node.members.push_back({field.name, field.type});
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

struct AvroReader {
  const AvroSchema& schema;
  const Shape& shape;
  BinaryInput input;
  DecodeBudget budget = {};

  Result<Value> read(size_t index, size_t depth) {
    STROM_TRY(budget.spend(sizeof(Value), depth));
    const AvroType& type = schema[index];
    if (type.kind == AvroKind::kUnion) return read_union(index, depth);
    if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) return read_blocks(type, depth);
    if (type.kind != AvroKind::kRecord) return read_scalar(type);
    format::RowValue row;
    row.fields.reserve(type.fields.size());
    for (const registry::AvroField& field : type.fields)
      row.fields.push_back(STROM_TRY(read(field.type, depth + 1)));
    return Value(std::move(row));
  }

  Result<Value> read_scalar(const AvroType& type) {
    switch (type.kind) {
      case AvroKind::kBoolean: {
        const uint8_t byte = STROM_TRY(input.little_endian<uint8_t>());
        if (byte > 1) return make_error(kBadRecord, "expected a boolean, found the byte {}", byte);
        return Value(byte == 1);
      }
      case AvroKind::kInt:
      case AvroKind::kLong:
        return Value(STROM_TRY(input.zigzag()));
      case AvroKind::kFloat:
        return Value(STROM_TRY(input.little_endian<float>()));
      case AvroKind::kDouble:
        return Value(STROM_TRY(input.little_endian<double>()));
      case AvroKind::kString:
        return Value(to_string(STROM_TRY(read_sized())));
      case AvroKind::kBytes:
      case AvroKind::kFixed: {
        const ByteView bytes =
            STROM_TRY(type.kind == AvroKind::kFixed ? input.take(type.size) : read_sized());
        return Value(Buffer(bytes.begin(), bytes.end()));
      }
      case AvroKind::kEnum: {
        const std::string& symbol = type.symbols[STROM_TRY(read_choice(type.symbols.size()))];
        STROM_TRY(budget.spend(symbol.size()));
        return Value(symbol);
      }
      default:
        return Value();
    }
  }

  Result<ByteView> read_sized() { return input.take(static_cast<uint64_t>(STROM_TRY(input.zigzag()))); }

  Result<size_t> read_choice(size_t count) {
    const int64_t choice = STROM_TRY(input.zigzag());
    if (static_cast<size_t>(choice) < count) return static_cast<size_t>(choice);
    return make_error(kBadRecord, "expected a union or enum index below {}, found {}", count, choice);
  }

  Result<Value> read_union(size_t index, size_t depth) {
    const size_t branch = STROM_TRY(read_choice(schema[index].children.size()));
    Value value = STROM_TRY(read(schema[index].children[branch], depth));
    if (value.is_null() || shape.nodes[index].kind == ShapeNode::Kind::kOptional) return value;
    format::RowValue tagged{{Value(static_cast<int64_t>(branch))}};
    tagged.fields.push_back(std::move(value));
    return Value(std::move(tagged));
  }

  Result<Value> read_blocks(const AvroType& type, size_t depth) {
    format::MapValue items;
    while (true) {
      int64_t count = STROM_TRY(input.zigzag());
      if (count == 0) break;
      if (count < 0) STROM_TRY(input.zigzag());  // The block's size follows a negated count.
      for (; count != 0; count += count < 0 ? 1 : -1) {
        if (type.kind == AvroKind::kMap) items.keys.emplace_back(to_string(STROM_TRY(read_sized())));
        items.values.push_back(STROM_TRY(read(type.children[0], depth + 1)));
      }
    }
    if (type.kind == AvroKind::kMap) return Value(std::move(items));
    return Value(format::ArrayValue{std::move(items.values)});
  }
};

class AvroDecoder final : public Decoder {
 public:
  AvroDecoder(AvroSchema schema, Layout layout) : schema_(std::move(schema)), layout_(std::move(layout)) {}

  Result<Record> decode(ByteView bytes, const Columns&) override {
    // Confluent's serializers write a value of the schema "bytes" without its length.
    if (schema_.root().kind == AvroKind::kBytes && schema_.root().logical == registry::AvroLogical::kNone)
      return layout_.flatten(Buffer(bytes.begin(), bytes.end()));
    AvroReader reader{schema_, layout_.shape(), BinaryInput(bytes)};
    Value raw = STROM_TRY(reader.read(schema_.root_index, 0));
    if (!reader.input.rest().empty())
      return make_error(kBadRecord, "{} bytes follow the Avro value", reader.input.rest().size());
    return layout_.flatten(std::move(raw));
  }

 private:
  AvroSchema schema_;
  Layout layout_;
};

}  // namespace

Result<std::unique_ptr<Decoder>> make_avro_decoder(const registry::SchemaText& text, const Naming& naming) {
  Result<AvroSchema> schema = registry::parse_avro_schema(text);
  if (!schema.ok()) return Error{kTableStops, schema.error().message};
  Layout layout = STROM_TRY(Layout::make(avro_shape(*schema), naming));
  return {std::make_unique<AvroDecoder>(*std::move(schema), std::move(layout))};
}

}  // namespace strom::ingest::topic
