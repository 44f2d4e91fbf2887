// Whether a consumer with one schema can read what a producer wrote with another. The rules are listed in
// docs/formats/schema-registry.md. Pure; any thread.
#pragma once

#include "registry/avro_schema.h"
#include "registry/protobuf_schema.h"

namespace strom::registry {

class JsonSchema;

template <class Schema>
struct Reading {
  const Schema& reader;
  const Schema& writer;
};

// The first reason why the reader cannot read, or nothing if it can.
using Conflict = std::optional<std::string>;

// A comparison that takes more steps ends with kTooComplex.
inline constexpr size_t kMaxComparisonSteps = 1'000'000;
inline constexpr const char* kTooComplex = "the schemas are too complex to compare";

Conflict find_conflict(Reading<AvroSchema> schemas);
Conflict find_conflict(Reading<ProtobufSchema> schemas);
// kLenient compares only the properties that both schemas list.
enum class JsonPolicy : uint8_t { kStrict, kLenient };
Conflict find_conflict(Reading<JsonSchema> schemas, JsonPolicy policy = JsonPolicy::kStrict);

}  // namespace strom::registry
