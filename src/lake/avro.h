// Avro container files, as Iceberg and Paimon use them for manifests. Records are JSON values:
//   record, map: object      array: array      bytes, fixed: binary      enum: string
//   union: the value itself, written as the first branch that fits; a missing field is null or its default
// Logical types are not interpreted. Pure; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/result.h"

namespace strom::lake {

enum class AvroCodec : uint8_t { kNull, kDeflate, kSnappy, kZstandard };

struct AvroFile {
  nlohmann::json schema;                        // kept whole, with attributes such as `field-id`
  std::map<std::string, std::string> metadata;  // without avro.schema and avro.codec
  std::vector<nlohmann::json> records;
};

// kCorruptRecord if the file is malformed, or exceeds the limits on nesting and decoded size.
Result<AvroFile> read_avro(ByteView bytes);
// kCorruptRecord names the field whose value does not fit the schema.
Result<Buffer> write_avro(const AvroFile& file, AvroCodec codec);

}  // namespace strom::lake
