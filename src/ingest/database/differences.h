// Differences: the values in which a target differed from rows of its source, and which no change has
// overwritten since those rows were read. All rows have the target's columns. Pure; one thread at a time.
#pragma once

#include <map>
#include <optional>
#include <span>

#include "format/row/value.h"
#include "model/schema.h"

namespace strom::ingest::database {

// Returns the values of the primary key, in its order.
format::RowValue key_values(const format::RowValue& row, const model::Schema& schema);

class Differences {
 public:
  enum class Kind : uint8_t { kMissing, kDifferent, kExtra };
  // One write that removes a difference. It deletes an extra row, and upserts any other.
  struct Repair {
    Kind kind;
    format::RowValue row;
    std::vector<int32_t> columns;  // ascending and with the key, or none for the whole row
  };
  static constexpr size_t kMaxRecordedChanges = 20'000;

  // Compares a row of the source with the target's row of that key.
  void compare(format::RowValue row, const std::optional<format::RowValue>& target,
               const model::Schema& schema);
  // Adds a row of the target that the source lacks. Only its key matters.
  void add_extra(format::RowValue row, const model::Schema& schema);
  // Reports that a change has written these columns of a row, or deleted them.
  void overwrite(const format::RowValue& row, std::span<const int32_t> columns, const model::Schema& schema);
  bool needs_changes() const { return !empty() || is_recording(); }

  // Changes may be applied between the reading of rows and their comparison. Start recording at the first,
  // and replay after the second. The recording ends early if there are too many changes.
  void start_recording() { recorded_.emplace(); }
  bool is_recording() const { return recorded_.has_value(); }
  void replay_recording();

  bool empty() const { return rows_.empty(); }
  int64_t size() const { return std::ssize(rows_); }
  int64_t count(Kind kind) const;
  // Returns text such as "column 'v' of the row with id=7". Requires a difference.
  std::string describe_first(const model::Schema& schema) const;
  // These remove all differences, and keep the recording.
  void clear() { rows_.clear(); }
  std::vector<Repair> take_repairs(const model::Schema& schema);

 private:
  using Key = std::vector<std::string>;
  struct Row {
    Kind kind;
    format::RowValue values;
    std::vector<int32_t> columns = {};
    bool changed = false;  // The values of the other columns may be outdated.
  };

  void erase_columns(const Key& key, std::span<const int32_t> columns);

  std::map<Key, Row> rows_;
  std::optional<std::vector<std::pair<Key, std::vector<int32_t>>>> recorded_;
};

}  // namespace strom::ingest::database
