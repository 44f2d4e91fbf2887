// The forms in which the built-in registry stores and recognizes a schema. Pure; any thread.
#pragma once

#include "base/result.h"
#include "registry/schema_text.h"

namespace strom::registry {

struct SchemaForms {
  std::string text;        // JSON without white space, or a .proto file
  std::string serialized;  // for Protobuf: the descriptor in base64
  // It is equal for texts that differ only in spelling. Its hash is stored, so it must stay the same in later
  // releases.
  std::string normal;
};

// Validates a new schema. Unlike the parser, it refuses Avro names that some clients cannot read. Fails with
// kCorruptRecord.
Result<SchemaForms> schema_forms(const SchemaText& schema);
// The same for any schema that the parser accepts.
Result<SchemaForms> parsed_forms(const SchemaText& schema);
// Returns the forms of an imported schema that cannot be parsed.
SchemaForms opaque_forms(std::string_view text);

// Returns the forms that `normalize` stores. They are the same for Protobuf files that differ in the order of
// their imports, fields and enum values.
Result<SchemaForms> normalized_forms(const SchemaText& schema);

}  // namespace strom::registry
