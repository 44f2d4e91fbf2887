// SchemaText: a schema as a registry holds it, with all that it refers to. Values only; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace strom::registry {

enum class SchemaType : uint8_t { kAvro, kProtobuf, kJson };

// Takes the names of the REST API: "AVRO", "PROTOBUF" and "JSON".
inline std::optional<SchemaType> parse_schema_type(std::string_view name) {
  if (name == "AVRO") return SchemaType::kAvro;
  if (name == "PROTOBUF") return SchemaType::kProtobuf;
  if (name == "JSON") return SchemaType::kJson;
  return std::nullopt;
}

struct ReferencedText {
  std::string name;  // an Avro type's full name, a Protobuf import path, or the URL of a JSON `$ref`
  std::string text;
};

struct SchemaText {
  SchemaType type = SchemaType::kAvro;
  std::string text;
  // Direct and indirect references. Each comes after those that it refers to.
  std::vector<ReferencedText> references = {};
};

// The Protobuf parser refuses a text that is nested more deeply.
inline constexpr int kMaxSchemaDepth = 100;
// It also refuses a longer name, counting its package.
inline constexpr size_t kMaxFullNameBytes = 1024;

}  // namespace strom::registry
