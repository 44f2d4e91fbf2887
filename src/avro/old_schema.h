// AvroSchema: an Avro schema with its names resolved. Internal to the Avro files. Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "avro/file.h"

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

std::string_view avro_kind_name(AvroKind kind);

struct AvroField {
  std::string name;
  size_t type = 0;
  std::optional<nlohmann::json> default_value;
};

// Types refer to each other by their position in the schema, since they may be recursive.
struct AvroType {
  AvroKind kind = AvroKind::kNull;
  std::vector<AvroField> fields;     // record
  std::vector<size_t> children;      // array and map: one; union: the branches
  std::vector<std::string> symbols;  // enum
  size_t size = 0;                   // fixed
};

class AvroSchema {
 public:
  // kCorruptRecord.
  static Result<AvroSchema> compile(const nlohmann::json& json);

  const AvroType& root() const { return types_.front(); }
  const AvroType& operator[](size_t type) const { return types_[type]; }

 private:
  Result<size_t> add(const nlohmann::json& json, const std::string& space, int depth);
  Result<size_t> add_reference(const std::string& name, const std::string& space);
  Result<size_t> add_named(AvroKind kind, const nlohmann::json& json, std::string space, int depth);
  Status add_fields(size_t record, const nlohmann::json& fields, const std::string& space, int depth);
  size_t add_kind(AvroKind kind);

  std::vector<AvroType> types_;
  std::map<std::string, size_t> names_;
};

}  // namespace strom::avro
