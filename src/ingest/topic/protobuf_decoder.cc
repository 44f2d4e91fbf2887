// Reads the message indexes of Confluent's framing, and maps the message that they name to columns.
#include <google/protobuf/descriptor.h>

#include "avro/binary_input.h"
#include "ingest/topic/decoders.h"
#include "ingest/topic/protobuf_message.h"
#include "ingest/topic/shape.h"

namespace strom::ingest::topic {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using model::DataType;

namespace {

DataType protobuf_primitive(const FieldDescriptor& field) {
  using enum FieldDescriptor::CppType;
  switch (field.cpp_type()) {
    case CPPTYPE_INT32:
      return DataType::integer();
    case CPPTYPE_INT64:
    case CPPTYPE_UINT32:
      return DataType::big_int();
    case CPPTYPE_UINT64:
      return DataType::decimal(20, 0);
    case CPPTYPE_DOUBLE:
      return DataType::float64();
    case CPPTYPE_FLOAT:
      return DataType::float32();
    case CPPTYPE_BOOL:
      return DataType::boolean();
    default:
      return field.type() == FieldDescriptor::TYPE_BYTES ? DataType::bytes() : DataType::string();
  }
}

Scalar well_known_scalar(const Descriptor& message, const ConnectParameters& parameters) {
  switch (well_known(message)) {
    case WellKnown::kWrapper:
      return {protobuf_primitive(*message.field(0))};
    case WellKnown::kTimestamp:
      return {DataType::timestamp_ltz(9), Scalar::Form::kSecondsAndNanos};
    case WellKnown::kDecimal: {
      const int32_t precision =
          integer_parameter(parameters, "precision").value_or(format::kMaxDecimalPrecision);
      const int32_t scale = integer_parameter(parameters, "scale").value_or(-1);
      return {Scalar::decimal(precision, scale).type, Scalar::Form::kVariableDecimal};
    }
    case WellKnown::kDate:
      return {DataType::date(), Scalar::Form::kText};
    default:
      return {};
  }
}

// Messages wait in a list, since a chain of them can be longer than the stack allows.
class ProtobufShapeBuilder {
 public:
  Result<Shape> build(const Descriptor& root) && {
    shape_.root = message_node(root, {});
    while (!pending_.empty()) {
      const Descriptor* message = pending_.back();
      pending_.pop_back();
      for (int i = 0; i < message->field_count(); ++i) {
        const size_t node = STROM_TRY(field_node(*message->field(i)));
        shape_.nodes[records_.at(message)].members.push_back(
            {registry::declared_name(message->field(i)->name()), node});
      }
    }
    return std::move(shape_);
  }

 private:
  size_t message_node(const Descriptor& message, const ConnectParameters& parameters) {
    if (well_known(message) != WellKnown::kNone)
      return shape_.add({.scalar = well_known_scalar(message, parameters)});
    if (!records_.contains(&message)) {
      records_[&message] = shape_.add({.kind = ShapeNode::Kind::kRecord});
      pending_.push_back(&message);
    }
    return records_.at(&message);
  }

  size_t element_node(const FieldDescriptor& field) {
    if (field.message_type() == nullptr) return shape_.add({.scalar = {protobuf_primitive(field)}});
    return message_node(*field.message_type(), registry::protobuf_field_parameters(field));
  }

  Result<size_t> field_node(const FieldDescriptor& field) {
    if (field.type() == FieldDescriptor::TYPE_GROUP)
      return make_error(kTableStops, "{} is a group, which is not supported", field.full_name());
    if (shape_.nodes.size() > kMaxSchemaNodes)
      return make_error(kTableStops, "the schema has more than {} types", kMaxSchemaNodes);
    if (field.is_map()) {
      const size_t key = element_node(*field.message_type()->field(0));
      const size_t value = element_node(*field.message_type()->field(1));
      return shape_.add({.kind = ShapeNode::Kind::kMap, .members = {{.node = key}, {.node = value}}});
    }
    const size_t element = element_node(field);
    if (!field.is_repeated()) return element;
    return shape_.add({.kind = ShapeNode::Kind::kArray, .members = {{.node = element}}});
  }

  Shape shape_;
  std::map<const Descriptor*, size_t> records_;
  std::vector<const Descriptor*> pending_;
};

Result<std::vector<int32_t>> read_message_indexes(avro::BinaryInput& input) {
  const auto below = [&](uint64_t limit) -> Result<int32_t> {
    const int64_t number = STROM_TRY(input.zigzag());
    if (static_cast<uint64_t>(number) < limit) return static_cast<int32_t>(number);
    return make_error(kBadRecord, "invalid Protobuf message indexes after the schema ID");
  };
  std::vector<int32_t> indexes(STROM_TRY(below(kMaxValueDepth)));
  for (int32_t& index : indexes) index = STROM_TRY(below(INT32_MAX));
  return indexes;
}

class ProtobufDecoder final : public Decoder {
 public:
  ProtobufDecoder(registry::ProtobufSchema schema, Naming naming)
      : schema_(std::move(schema)), naming_(std::move(naming)) {}

  Result<Record> decode(ByteView bytes, const Columns&) override {
    constexpr size_t kMaxLayouts = 32;
    avro::BinaryInput input(bytes);
    const std::vector<int32_t> indexes = STROM_TRY(read_message_indexes(input));
    const Descriptor* message = STROM_TRY(schema_.message(indexes));
    if (!layouts_.contains(message)) {
      if (layouts_.size() == kMaxLayouts) layouts_.clear();
      Shape shape = STROM_TRY(ProtobufShapeBuilder().build(*message));
      layouts_.emplace(message, STROM_TRY(Layout::make(std::move(shape), naming_)));
    }
    return layouts_.at(message).flatten(STROM_TRY(read_protobuf(*message, input.rest())));
  }

 private:
  registry::ProtobufSchema schema_;
  Naming naming_;
  std::map<const Descriptor*, Layout> layouts_;
};

}  // namespace

Result<std::unique_ptr<Decoder>> make_protobuf_decoder(const registry::SchemaText& text,
                                                       const Naming& naming) {
  auto schema = registry::ProtobufSchema::parse(text);
  if (!schema.ok()) return Error{kTableStops, schema.error().message};
  return {std::make_unique<ProtobufDecoder>(*std::move(schema), naming)};
}

}  // namespace strom::ingest::topic
