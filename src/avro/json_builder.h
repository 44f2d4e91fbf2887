// JsonBuilder: makes the records of file.h for a ValueReader. Internal to this module. Pure; any thread.
#pragma once

#include <utility>

#include "avro/file.h"
#include "avro/schema.h"

namespace strom::avro {

struct JsonBuilder {
  using Value = json::Sorted;

  // These approximate the memory of a value and of an object's member, without their strings.
  static constexpr size_t kValueCost = 48;
  static constexpr size_t kMemberCost = 64;

  size_t budget = 0;  // Further values may take this many bytes of memory.

  Status spend(size_t bytes) {
    if (bytes > budget) return Error{ErrorCode::kCorruptRecord, "the data exceeds the limit on decoded size"};
    budget -= bytes;
    return {};
  }

  Status enter(const AvroType& type, size_t depth) {
    if (depth <= kMaxAvroDepth) return spend(type.kind == AvroKind::kUnion ? 0 : kValueCost);
    return make_error(ErrorCode::kCorruptRecord, "the data is nested more than {} levels deep",
                      kMaxAvroDepth);
  }

  static Result<Value> integer(const AvroType& type, int64_t number) {
    if (type.kind == AvroKind::kLong || std::in_range<int32_t>(number)) return Value(number);
    return make_error(ErrorCode::kCorruptRecord, "int {} exceeds 32 bits", number);
  }

  Result<Value> string(ByteView text) {
    STROM_TRY(spend(text.size()));
    return Value(to_string(text));
  }

  Result<Value> key(ByteView text) {
    STROM_TRY(spend(kMemberCost));
    return string(text);
  }

  Result<Value> bytes(ByteView bytes) {
    STROM_TRY(spend(bytes.size()));
    return Value::binary(Buffer(bytes.begin(), bytes.end()));
  }

  Result<Value> record(const AvroType& type, std::vector<Value> fields) {
    Value result = Value::object();
    for (size_t i = 0; i < fields.size(); ++i) {
      STROM_TRY(spend(kMemberCost + type.fields[i].name.size()));
      result[type.fields[i].name] = std::move(fields[i]);
    }
    return result;
  }

  static Value map(const std::vector<Value>& keys, std::vector<Value> values) {
    Value result = Value::object();
    for (size_t i = 0; i < keys.size(); ++i) result[keys[i].get<std::string>()] = std::move(values[i]);
    return result;
  }

  static Value array(std::vector<Value> items) { return Value(std::move(items)); }
  static Value branch(AvroTypeIndex, size_t, Value value) { return value; }
};

}  // namespace strom::avro
