// Passes a registry's Avro schema to the parser of the module `avro`. Pure; any thread.
#pragma once

#include "avro/schema.h"
#include "registry/schema_text.h"

namespace strom::registry {

using avro::AvroField;
using avro::AvroKind;
using avro::AvroSchema;
using avro::AvroType;
using avro::AvroTypeIndex;

// Fails with kCorruptRecord.
inline Result<AvroSchema> parse_avro_schema(const SchemaText& schema) {
  std::vector<avro::SchemaReference> references;
  references.reserve(schema.references.size());
  for (const auto& [name, text] : schema.references) references.push_back({name, text});
  return avro::parse_schema(schema.text, references);
}

}  // namespace strom::registry
