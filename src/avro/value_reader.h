// ValueReader: decodes Avro's binary encoding with the writer's schema. Errors are kCorruptRecord.
// Pure; any thread.
#pragma once

#include "avro/binary_input.h"
#include "avro/schema.h"

namespace strom::avro {

// `Builder` makes the values. Its type `Value` is null by default, and can be constructed from a bool, float,
// double or std::string. Its function enter() precedes each value, and must limit depth and memory. The size
// of the input limits neither: an array of nulls takes no bytes per item.
template <class Builder>
class ValueReader {
 public:
  using Value = Builder::Value;

  ValueReader(const AvroSchema& schema, BinaryInput& input, Builder& builder)
      : schema_(schema), input_(input), builder_(builder) {}

  Result<Value> read() { return read(schema_.root_index, 0); }

 private:
  Result<Value> read(AvroTypeIndex index, size_t depth) {
    const AvroType& type = schema_[index];
    STROM_TRY(builder_.enter(type, depth));
    if (type.kind == AvroKind::kUnion) {
      const size_t branch = STROM_TRY(read_choice(type.children.size()));
      return builder_.branch(index, branch, STROM_TRY(read(type.children[branch], depth)));
    }
    if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) return read_blocks(type, depth);
    if (type.kind != AvroKind::kRecord) return read_scalar(type);
    std::vector<Value> fields;
    fields.reserve(type.fields.size());
    for (const AvroField& field : type.fields) fields.push_back(STROM_TRY(read(field.type, depth + 1)));
    return builder_.record(type, std::move(fields));
  }

  Result<Value> read_scalar(const AvroType& type) {
    switch (type.kind) {
      case AvroKind::kBoolean: {
        const uint8_t byte = STROM_TRY(input_.little_endian<uint8_t>());
        if (byte <= 1) return Value(byte == 1);
        return make_error(ErrorCode::kCorruptRecord, "expected a boolean, found the byte {}", byte);
      }
      case AvroKind::kInt:
      case AvroKind::kLong:
        return builder_.integer(type, STROM_TRY(input_.zigzag()));
      case AvroKind::kFloat:
        return Value(STROM_TRY(input_.little_endian<float>()));
      case AvroKind::kDouble:
        return Value(STROM_TRY(input_.little_endian<double>()));
      case AvroKind::kString:
        return builder_.string(STROM_TRY(input_.sized_bytes()));
      case AvroKind::kBytes:
      case AvroKind::kFixed:
        return builder_.bytes(
            STROM_TRY(type.kind == AvroKind::kFixed ? input_.take(type.size) : input_.sized_bytes()));
      case AvroKind::kEnum: {
        const std::string& symbol = type.symbols[STROM_TRY(read_choice(type.symbols.size()))];
        STROM_TRY(builder_.spend(symbol.size()));
        return Value(symbol);
      }
      default:
        return Value();
    }
  }

  Result<size_t> read_choice(size_t count) {
    const int64_t choice = STROM_TRY(input_.zigzag());
    if (static_cast<size_t>(choice) < count) return static_cast<size_t>(choice);
    return make_error(ErrorCode::kCorruptRecord, "expected a union or enum index below {}, found {}", count,
                      choice);
  }

  Result<Value> read_blocks(const AvroType& type, size_t depth) {
    std::vector<Value> keys;
    std::vector<Value> values;
    while (true) {
      const uint64_t count = STROM_TRY(input_.block_count());
      if (count == 0) break;
      for (uint64_t i = 0; i < count; ++i) {
        if (type.kind == AvroKind::kMap)
          keys.push_back(STROM_TRY(builder_.key(STROM_TRY(input_.sized_bytes()))));
        values.push_back(STROM_TRY(read(type.children[0], depth + 1)));
      }
    }
    if (type.kind == AvroKind::kMap) return builder_.map(std::move(keys), std::move(values));
    return builder_.array(std::move(values));
  }

  const AvroSchema& schema_;
  BinaryInput& input_;
  Builder& builder_;
};

}  // namespace strom::avro
