// Prints an Avro schema in a fixed spelling. Internal to this module. Pure; any thread.
#pragma once

#include "base/result.h"
#include "registry/schema_text.h"

namespace strom::registry {

enum class AvroReferences : uint8_t { kKept, kInlined };

// With kInlined, each referenced type is defined where it is first used, so that the text stands alone. Fails
// with kCorruptRecord.
Result<std::string> avro_text(const SchemaText& schema, AvroReferences references);

}  // namespace strom::registry
