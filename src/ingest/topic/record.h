// A decoded key or value of a Kafka record, as the flat fields that become columns, and the interface of the
// decoders. Pure; any thread. The mapping is described in docs/reference/ingest.md.
#pragma once

#include <string>
#include <unordered_map>
#include <vector>

#include "format/row/value.h"
#include "model/column_fit.h"
#include "model/schema.h"

namespace strom::ingest::topic {

// The record is at fault, so it may become a dead letter.
inline constexpr ErrorCode kBadRecord = ErrorCode::kCorruptRecord;
// The table stops until a user acts. Errors with any other code are retried.
inline constexpr ErrorCode kTableStops = ErrorCode::kInvalidTable;

inline constexpr size_t kMaxColumns = model::kMaxEvolvedColumns;
inline constexpr size_t kMaxColumnNameBytes = 255;
inline constexpr size_t kMaxFlattenedDepth = 8;  // Deeper records become JSON.
inline constexpr size_t kMaxValueDepth = 100;
inline constexpr size_t kMaxRecordBytes = 32 << 20;  // of a key and value together, and of their row
inline constexpr size_t kMaxDecodedBytes = 64 << 20;
inline constexpr size_t kMaxSchemaNodes = 10'000;

// Returns the name of a nested field's column.
inline std::string nested_name(const std::string& parent, const std::string& field) {
  return parent.empty() ? field : parent + "__" + field;
}

struct Field {
  std::string name;
  // Owned by the decoder or the Columns, and valid until the decoder's next call.
  const model::DataType* type = nullptr;
  format::Value value = {};
  std::string problem = {};  // If set, the type cannot hold the value, which is then null.
  bool inferred = false;     // No schema and no column gave the type.

  static Field of(const std::string& name, const model::DataType& type, Result<format::Value> value) {
    if (value.ok()) return {name, &type, *std::move(value)};
    return {name, &type, {}, value.error().message};
  }
};

struct Record {
  bool present = false;  // It is not null. Of an envelope: its `after` is not null.
  std::vector<Field> fields = {};
  std::optional<std::string> operation = std::nullopt;  // the `op` of an envelope; absent if that is null
  std::optional<int64_t> lsn = std::nullopt;  // its `source.lsn`, which identifies a change of PostgreSQL
};

// How a decoder names what it finds.
struct Naming {
  std::string prefix = {};       // the parent of all fields
  std::string scalar = "value";  // the name of a value that is not a record
  bool envelope = false;         // The value is a Debezium event, whose fields are in `after`.
  bool key = false;              // Plain JSON need not be an object.
  bool as_json = false;          // An Avro or Protobuf value is one field, which has all of it as JSON.
};

// The columns of the target table, by name. It is empty before the table exists.
class Columns {
 public:
  Columns() = default;
  explicit Columns(model::Schema schema) : schema_(std::move(schema)) {
    for (const model::Column& column : schema_.columns()) positions_.emplace(column.name, positions_.size());
  }

  const model::Schema& schema() const { return schema_; }
  size_t size() const { return positions_.size(); }
  const model::Column& operator[](size_t position) const { return schema_.columns()[position]; }
  std::optional<size_t> find(const std::string& name) const {
    const auto found = positions_.find(name);
    return found == positions_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  model::Schema schema_;
  std::unordered_map<std::string, size_t> positions_;
};

// A few bytes can stand for many nulls, defaults or enum symbols.
class DecodeBudget {
 public:
  Status spend(size_t bytes, size_t depth = 0) {
    spent_ += bytes;
    if (spent_ <= kMaxDecodedBytes && depth <= kMaxValueDepth) return {};
    return make_error(kBadRecord, "the record decodes to more than {} bytes or {} levels", kMaxDecodedBytes,
                      kMaxValueDepth);
  }

 private:
  size_t spent_ = 0;
};

class Decoder {
 public:
  virtual ~Decoder() = default;
  // A value without a schema is read as the type of its column, if `columns` has one.
  virtual Result<Record> decode(ByteView bytes, const Columns& columns) = 0;
};

}  // namespace strom::ingest::topic
