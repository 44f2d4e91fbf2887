// Avro container files, as Iceberg and Paimon use them for manifests. Records are JSON values:
//   record, map: object      array: array      bytes, fixed: binary      enum: string
//   union: the value itself, written as the first branch that fits; a missing field is null or its default
// Logical types are not interpreted, and strings are not checked for UTF-8. Pure; any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/bytes.h"
#include "base/result.h"

namespace strom::avro {

enum class AvroCodec : uint8_t { kNull, kDeflate, kSnappy, kZstandard };

struct AvroFile {
  nlohmann::json schema;                        // kept whole, with attributes such as `field-id`
  std::map<std::string, std::string> metadata;  // without avro.schema and avro.codec
  std::vector<nlohmann::json> records;
};

inline constexpr int kMaxAvroDepth = 64;
inline constexpr size_t kMaxAvroDecodedBytes = size_t{1} << 30;

// kCorruptRecord if the file is malformed, or exceeds the limits on nesting and decoded size.
Result<AvroFile> read_avro(ByteView bytes, size_t max_decoded_bytes = kMaxAvroDecodedBytes);
// Passes the records to `visit` instead of keeping them, and stops at its first error. The limit applies to
// each record, and 16 times the limit to the file.
Status visit_avro(ByteView bytes, const std::function<Status(nlohmann::json&&)>& visit,
                  size_t max_decoded_bytes = kMaxAvroDecodedBytes);
// kCorruptRecord names the field whose value does not fit the schema.
Result<Buffer> write_avro(const AvroFile& file, AvroCodec codec);

}  // namespace strom::avro
