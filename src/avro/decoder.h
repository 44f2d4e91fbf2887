// AvroDecoder: reads Avro's binary encoding. Internal to the Avro files. Errors are kCorruptRecord.
#pragma once

#include "avro/old_schema.h"

namespace strom::avro {

class AvroDecoder {
 public:
  explicit AvroDecoder(ByteView bytes) : rest_(bytes) {}

  // Subtracts the value's approximate size in memory from `budget`, and fails if that is too small. The input
  // size is no bound: an array of nulls takes no bytes per item.
  Result<nlohmann::json> read_value(const AvroSchema& schema, size_t& budget);
  Result<int64_t> read_long();
  Result<ByteView> read_bytes();
  Result<ByteView> read_fixed(size_t size);
  // The number of items in the next block of an array or map; 0 at the end.
  Result<int64_t> read_block_count();
  bool at_end() const { return rest_.empty(); }

 private:
  Status decode(const AvroType& type, int depth, nlohmann::json& value);
  Status decode_scalar(const AvroType& type, nlohmann::json& value);
  Status decode_items(const AvroType& type, int depth, nlohmann::json& value);
  Result<size_t> read_index(size_t count, std::string_view what);
  Status charge(size_t bytes);

  ByteView rest_;
  const AvroSchema* schema_ = nullptr;
  size_t budget_ = 0;
};

}  // namespace strom::avro
