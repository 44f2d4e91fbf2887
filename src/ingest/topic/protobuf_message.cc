#include "ingest/topic/protobuf_message.h"

#include <bit>

#include <google/protobuf/descriptor.h>

#include "avro/binary_input.h"

namespace strom::ingest::topic {

using avro::BinaryInput;
using format::Value;
using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

namespace {

enum class Wire : uint8_t { kVarint = 0, kFixed64 = 1, kSized = 2, kFixed32 = 5 };

Wire wire_of(const FieldDescriptor& field) {
  using enum FieldDescriptor::Type;
  const auto type = field.type();
  if (type == TYPE_DOUBLE || type == TYPE_FIXED64 || type == TYPE_SFIXED64) return Wire::kFixed64;
  if (type == TYPE_FLOAT || type == TYPE_FIXED32 || type == TYPE_SFIXED32) return Wire::kFixed32;
  return FieldDescriptor::IsTypePackable(type) ? Wire::kVarint : Wire::kSized;
}

Value unsigned_value(uint64_t number) { return format::Decimal{number, 20, 0}; }

Value sized_value(const FieldDescriptor& field, ByteView bytes) {
  if (field.type() == FieldDescriptor::TYPE_STRING) return to_string(bytes);
  return Buffer(bytes.begin(), bytes.end());
}

Value number_value(const FieldDescriptor& field, uint64_t bits) {
  using enum FieldDescriptor::Type;
  switch (field.type()) {
    case TYPE_DOUBLE:
      return std::bit_cast<double>(bits);
    case TYPE_FLOAT:
      return std::bit_cast<float>(static_cast<uint32_t>(bits));
    case TYPE_BOOL:
      return bits != 0;
    case TYPE_UINT64:
    case TYPE_FIXED64:
      return unsigned_value(bits);
    case TYPE_SINT32:
    case TYPE_SINT64:
      return avro::from_zigzag(bits);
    case TYPE_INT32:
    case TYPE_SFIXED32:
      // A wider number is kept, so that its column refuses it.
      return bits >> 32 == 0 ? int64_t{static_cast<int32_t>(bits)} : static_cast<int64_t>(bits);
    case TYPE_ENUM: {
      const auto* symbol = field.enum_type()->FindValueByNumber(static_cast<int32_t>(bits));
      return symbol != nullptr ? registry::declared_name(symbol->name())
                               : std::to_string(static_cast<int32_t>(bits));
    }
    default:
      return static_cast<int64_t>(bits);
  }
}

Value default_value(const FieldDescriptor& field) {
  using enum FieldDescriptor::CppType;
  switch (field.cpp_type()) {
    case CPPTYPE_INT32:
      return int64_t{field.default_value_int32()};
    case CPPTYPE_INT64:
      return int64_t{field.default_value_int64()};
    case CPPTYPE_UINT32:
      return int64_t{field.default_value_uint32()};
    case CPPTYPE_UINT64:
      return unsigned_value(field.default_value_uint64());
    case CPPTYPE_DOUBLE:
      return field.default_value_double();
    case CPPTYPE_FLOAT:
      return field.default_value_float();
    case CPPTYPE_BOOL:
      return field.default_value_bool();
    case CPPTYPE_ENUM:
      return registry::declared_name(field.default_value_enum()->name());
    case CPPTYPE_STRING:
      return sized_value(field, as_bytes(field.default_value_string()));
    default:
      return {};
  }
}

// The last entry of a key takes precedence.
Value map_of_entries(std::vector<Value>& entries) {
  format::MapValue map;
  std::unordered_map<std::string, size_t> positions;
  for (Value& entry : entries) {
    std::vector<Value>& pair = entry.get<format::RowValue>().fields;
    const auto [position, is_new] = positions.emplace(
        pair[0].is<std::string>() ? pair[0].get<std::string>() : format::debug_text(pair[0]),
        positions.size());
    if (is_new) map.keys.push_back(std::move(pair[0]));
    map.values.resize(map.keys.size());
    map.values[position->second] = std::move(pair[1]);
  }
  return map;
}

Value message_value(const Descriptor& message, std::vector<Value> fields) {
  const auto number = [&](size_t index) {
    return fields[index].is<int64_t>() ? fields[index].get<int64_t>() : 0;
  };
  switch (well_known(message)) {
    case WellKnown::kWrapper:
      return std::move(fields[0]);
    case WellKnown::kDecimal:
      return format::RowValue{{fields[2], fields[0]}};
    case WellKnown::kDate:
      return fmt::format("{:04}-{:02}-{:02}", number(0), number(1), number(2));
    case WellKnown::kTimeOfDay:
      return fmt::format("{:02}:{:02}:{:02}.{:09}", number(0), number(1), number(2), number(3));
    default:
      return format::RowValue{std::move(fields)};
  }
}

// A message may arrive in several parts, so merge() collects fields and finish() then completes them.
struct ProtobufReader {
  DecodeBudget budget;

  Status merge(const Descriptor& message, BinaryInput input, Value& into, size_t depth) {
    const auto count = static_cast<size_t>(message.field_count());
    STROM_TRY(budget.spend(count * sizeof(Value), depth));
    if (into.is_null()) into = format::RowValue{std::vector<Value>(count)};
    std::vector<Value>& fields = into.get<format::RowValue>().fields;
    while (!input.rest().empty()) {
      const uint64_t tag = STROM_TRY(input.varint());
      const auto* field = tag >> 32 == 0 ? message.FindFieldByNumber(static_cast<int>(tag >> 3)) : nullptr;
      if (field == nullptr)
        return make_error(kBadRecord, "{} has no field {}", message.full_name(), tag >> 3);
      if (const auto* oneof = field->real_containing_oneof()) {
        STROM_TRY(budget.spend(static_cast<size_t>(oneof->field_count())));
        for (int i = 0; i < oneof->field_count(); ++i) {
          if (oneof->field(i) != field) fields[oneof->field(i)->index()] = Value();
        }
      }
      const auto wire = static_cast<Wire>(tag & 7);
      if (wire == wire_of(*field)) {
        STROM_TRY(read(*field, input, fields[field->index()], depth));
      } else if (wire == Wire::kSized && field->is_packable()) {
        BinaryInput packed(STROM_TRY(read_sized(input)));
        while (!packed.rest().empty()) STROM_TRY(read(*field, packed, fields[field->index()], depth));
      } else {
        return make_error(kBadRecord, "{} cannot have the wire type {}", field->full_name(), tag & 7);
      }
    }
    return {};
  }

  static Result<ByteView> read_sized(BinaryInput& input) { return input.take(STROM_TRY(input.varint())); }

  Status read(const FieldDescriptor& field, BinaryInput& input, Value& slot, size_t depth) {
    if (field.is_repeated() && slot.is_null()) slot = format::ArrayValue();
    Value& value = field.is_repeated() ? slot.get<format::ArrayValue>().elements.emplace_back() : slot;
    const Wire wire = wire_of(field);
    if (field.message_type() != nullptr) {
      const BinaryInput nested(STROM_TRY(read_sized(input)));
      STROM_TRY(merge(*field.message_type(), nested, value, depth + 1));
    } else if (wire == Wire::kSized) {
      value = sized_value(field, STROM_TRY(read_sized(input)));
    } else if (wire == Wire::kFixed32) {
      value = number_value(field, STROM_TRY(input.little_endian<uint32_t>()));
    } else {
      value = number_value(
          field, STROM_TRY(wire == Wire::kVarint ? input.varint() : input.little_endian<uint64_t>()));
    }
    return count(value);
  }

  Status count(const Value& value) {
    if (const auto* bytes = value.get_if<Buffer>()) return budget.spend(sizeof(Value) + bytes->size());
    return budget.spend(sizeof(Value) + (value.is<std::string>() ? value.get<std::string>().size() : 0));
  }

  Status finish(const Descriptor& message, Value& value) {
    std::vector<Value> fields = std::move(value.get<format::RowValue>().fields);
    for (int i = 0; i < message.field_count(); ++i) STROM_TRY(finish_field(*message.field(i), fields[i]));
    value = message_value(message, std::move(fields));
    return {};
  }

  Status finish_field(const FieldDescriptor& field, Value& value) {
    const Descriptor* nested = field.message_type();
    if (field.is_repeated()) {
      if (value.is_null()) value = format::ArrayValue();
      if (nested == nullptr) return {};
      for (Value& element : value.get<format::ArrayValue>().elements) STROM_TRY(finish(*nested, element));
      if (field.is_map()) value = map_of_entries(value.get<format::ArrayValue>().elements);
      return {};
    }
    if (!value.is_null()) return nested != nullptr ? finish(*nested, value) : Status();
    if (field.is_required())
      return make_error(kBadRecord, "the required field {} is missing", field.full_name());
    const bool has_default = field.has_default_value() && field.containing_oneof() == nullptr;
    if (field.has_presence() && !has_default && field.containing_type()->map_key() == nullptr) return {};
    value = default_value(field);
    return count(value);
  }
};

}  // namespace

// A schema can define these names itself, so the fields are checked too.
WellKnown well_known(const Descriptor& message) {
  const std::string& name = message.full_name();
  const int count = message.field_count();
  if (count == 1 && name.starts_with("google.protobuf.") && name.ends_with("Value") &&
      message.field(0)->message_type() == nullptr && !message.field(0)->is_repeated()) {
    return WellKnown::kWrapper;
  }
  if (count == 2 && name == "google.protobuf.Timestamp") return WellKnown::kTimestamp;
  if (count == 3 && name == "confluent.type.Decimal") return WellKnown::kDecimal;
  if (count == 3 && name == "google.type.Date") return WellKnown::kDate;
  if (count == 4 && name == "google.type.TimeOfDay") return WellKnown::kTimeOfDay;
  return WellKnown::kNone;
}

Result<Value> read_protobuf(const Descriptor& message, ByteView bytes) {
  ProtobufReader reader;
  Value value;
  STROM_TRY(reader.merge(message, BinaryInput(bytes), value, 0));
  STROM_TRY(reader.finish(message, value));
  return value;
}

}  // namespace strom::ingest::topic
