// Mapper: turns a topic's records into changes of its table, as the pipeline's mode says. Pure; any thread.
// The rules are in docs/reference/ingest.md.
#pragma once

#include <array>
#include <map>

#include "ingest/topic/column_fit.h"
#include "ingest/topic/part_decoder.h"
#include "model/column_changes.h"

namespace strom::ingest::topic {

// Debezium writes a key change as a deletion with the first header, and a creation with the second.
inline constexpr std::array<const char*, 2> kKeyHeaders{"__debezium.newkey", "__debezium.oldkey"};

struct Message {
  int32_t partition = 0;
  int64_t offset = 0;
  int64_t timestamp_ms = -1;  // negative if it has none
  std::optional<Buffer> key = std::nullopt;
  std::optional<Buffer> value = std::nullopt;
  Buffer other_key = {};  // the value of one of kKeyHeaders

  size_t bytes() const { return (key ? key->size() : 0) + (value ? value->size() : 0) + other_key.size(); }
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
  bool uses_old_row = false;

  model::ColumnChanges evolution = {};       // If the table does not exist, this adds all its columns.
  std::vector<std::string> key = {};         // of such a table
  std::vector<size_t> guessed = {};          // the additions whose type was inferred from an integer
  std::vector<model::Column> rescaled = {};  // Each replaces the column of its name, and gets its values.
};

// What a Debezium event says besides its row.
struct DebeziumEvent {
  std::string operation;
  std::optional<int64_t> lsn = std::nullopt;
  bool has_key = false;
  // The values of the primary key, if they fit the table.
  std::optional<format::RowValue> key = std::nullopt;
  std::optional<format::RowValue> other_key = std::nullopt;  // see Message
  std::vector<std::string> omitted = {};                     // the fields with a placeholder
};

// The values of a row before its key changed, by column.
using OldRow = std::map<std::string, std::pair<model::DataType, format::Value>>;

// Where the values are that Debezium has omitted. Without any such place, a placeholder is a bad value.
struct OmittedValues {
  bool has_row = true;    // The record's key has a row, which an update leaves as it is.
  bool repeated = false;  // That holds for a creation too, because it was applied before.
  const OldRow* old_row = nullptr;
};

class Mapper {
 public:
  explicit Mapper(MapperOptions options);

  // Both must have the schemas of a record before it is mapped.
  PartDecoder& keys() { return keys_; }
  PartDecoder& values() { return values_; }

  // Fails with kBadRecord or kTableStops.
  Result<Change> map(const Message& message, const Columns& columns, OmittedValues omitted = {});
  // Returns nothing if the record cannot be decoded.
  std::optional<DebeziumEvent> event(const Message& message, const Columns& columns);
  // JSON often writes 10.0 as 10. This makes a guessed column DOUBLE if a later record has a fraction for it.
  void refine(Change& change, std::span<const Message> later, const Columns& columns);

 private:
  Result<Change> map_keyed(Record key, Record value, const Columns& columns, OmittedValues omitted) const;

  MapperOptions options_;
  PartDecoder keys_;
  PartDecoder values_;
  std::vector<format::Value> placeholders_;
};

}  // namespace strom::ingest::topic
