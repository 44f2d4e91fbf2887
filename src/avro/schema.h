// AvroSchema: a validated Avro schema with its names resolved, as section "Schema Declaration" of the Avro
// 1.11 specification defines it. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "json/json.h"

namespace strom::avro {

enum class AvroKind : uint8_t {
  kNull,
  kBoolean,
  kInt,
  kLong,
  kFloat,
  kDouble,
  kBytes,
  kString,
  kRecord,
  kEnum,
  kArray,
  kMap,
  kFixed,
  kUnion,
};

// Returns the specification's name, such as "long".
std::string_view avro_kind_name(AvroKind kind);

// As the specification demands, a logical type that is unknown, invalid or on the wrong kind is kNone.
enum class AvroLogical : uint8_t {
  kNone,
  kDecimal,     // bytes or fixed
  kUuid,        // string, or fixed of size 16
  kDuration,    // fixed of size 12
  kDate,        // int
  kTimeMillis,  // int; all below are long
  kTimeMicros,
  kTimestampMillis,
  kTimestampMicros,
  kTimestampNanos,
  kLocalTimestampMillis,
  kLocalTimestampMicros,
  kLocalTimestampNanos,
};

// Types refer to each other by their position in AvroSchema::types, since they may be recursive.
using AvroTypeIndex = size_t;

struct AvroField {
  std::string name;
  AvroTypeIndex type = 0;
  std::vector<std::string> aliases;
  std::optional<json::Sorted> default_value;  // It is not checked against the type.
};

struct AvroType {
  AvroKind kind = AvroKind::kNull;
  std::string name;                     // the full name of a record, enum or fixed
  std::vector<std::string> aliases;     // full names
  std::vector<AvroField> fields;        // of a record
  std::vector<AvroTypeIndex> children;  // array and map: one; union: the branches
  std::vector<std::string> symbols;     // of an enum
  std::optional<std::string> default_symbol;
  size_t size = 0;         // of a fixed
  bool recursive = false;  // It is a record that contains itself, directly or not.

  AvroLogical logical = AvroLogical::kNone;
  int32_t precision = 0;  // of a decimal: at least 1, with no upper bound for bytes
  int32_t scale = 0;      // 0 to `precision`

  std::string connect_name;  // `connect.name`, such as "io.debezium.time.MicroTimestamp"
  std::string connect_type;  // `connect.type`: "int8" or "int16"
  std::map<std::string, std::string> connect_parameters;  // `connect.parameters`
};

// A named type has one entry however often it is used. So a walk that follows every field can be
// exponentially long, and deeper than the text: callers must bound theirs.
struct AvroSchema {
  std::vector<AvroType> types;  // including those of the references
  AvroTypeIndex root_index = 0;

  const AvroType& root() const { return types[root_index]; }
  const AvroType& operator[](AvroTypeIndex index) const { return types[index]; }
};

struct SchemaReference {
  std::string_view name;  // It is only used in errors.
  std::string_view text;
};

// Each text may use the types of the references before it. Fails with kCorruptRecord.
Result<AvroSchema> parse_schema(std::string_view text, const std::vector<SchemaReference>& references);

// Parses the schema in a container file's header. Since the file already exists, this tolerates violations
// that do not affect decoding: empty or reserved names, repeated branches and symbols, and a type wrapped in
// {"type": ...}. It ignores aliases and the defaults of enums. Fails with kCorruptRecord.
Result<AvroSchema> parse_file_schema(const json::Sorted& schema);

}  // namespace strom::avro
