// Mapper: turns a topic's records into changes of its table, as the pipeline's mode says. Pure; any thread.
// The rules are in docs/reference/ingest.md.
#pragma once

#include "ingest/topic/column_fit.h"
#include "ingest/topic/part_decoder.h"
#include "model/column_changes.h"

namespace strom::ingest::topic {

struct Message {
  int32_t partition = 0;
  int64_t offset = 0;
  int64_t timestamp_ms = -1;  // negative if it has none
  std::optional<Buffer> key = std::nullopt;
  std::optional<Buffer> value = std::nullopt;

  size_t bytes() const { return (key ? key->size() : 0) + (value ? value->size() : 0); }
  format::Value timestamp() const {
    return timestamp_ms < 0 ? format::Value() : format::Timestamp{timestamp_ms};
  }
};

enum class Mode : uint8_t { kAppend, kUpsert, kDebezium };

struct MapperOptions {
  Mode mode = Mode::kAppend;
  std::string format = "json";
  std::string key_format = {};
  std::string placeholder = std::string(kDefaultPlaceholder);
  bool nulls_bad_values = false;
};

struct Change {
  enum class Kind : uint8_t {
    kNone,
    kWrite,
    kUpdate,  // only of `columns`
    kDelete,
    kEvolve,  // The table needs `evolution`, and the record is then mapped again.
  };
  Kind kind = Kind::kNone;
  format::RowValue row = {};
  std::vector<int32_t> columns = {};
  size_t bytes = 0;
  int64_t nulled_values = 0;

  model::ColumnChanges evolution = {};  // If the table does not exist, this adds all its columns.
  std::vector<std::string> key = {};    // of such a table
  std::vector<size_t> guessed = {};     // the additions whose type was inferred from an integer
};

class Mapper {
 public:
  explicit Mapper(MapperOptions options);

  // Both must have the schemas of a record before it is mapped.
  PartDecoder& keys() { return keys_; }
  PartDecoder& values() { return values_; }

  // Fails with kBadRecord or kTableStops. Unless the key has a row, a placeholder is a bad value.
  Result<Change> map(const Message& message, const Columns& columns, bool has_row = true);
  // JSON often writes 10.0 as 10. This makes a guessed column DOUBLE if a later record has a fraction for it.
  void refine(Change& change, std::span<const Message> later, const Columns& columns);

 private:
  Result<Change> map_keyed(Record key, Record value, const Columns& columns, bool has_row) const;

  MapperOptions options_;
  PartDecoder keys_;
  PartDecoder values_;
  std::vector<format::Value> placeholders_;
};

}  // namespace strom::ingest::topic
