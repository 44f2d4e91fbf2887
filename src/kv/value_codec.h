// ValueCodec: the stored form of a table's rows: the tag that row TTL puts before them, and their conversion
// from older schemas. Immutable; any thread. ValueReader: stored values as clients get them. Format:
// docs/formats/kv-state.md. Upstream counterpart: row/encode/KvValueLayout.
//     plain    schema ID, row
//     tagged   tag, schema ID, row       the tag is the time from which the TTL counts
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "format/row/row_converter.h"
#include "kv/merge/merger.h"
#include "kv/store.h"
#include "model/time_zone.h"

namespace strom::kv {

// Rows whose tag is below it have expired.
using ExpiryCutoff = StrongId<struct ExpiryCutoffTag, int64_t>;
inline constexpr ExpiryCutoff kNothingExpired{INT64_MIN};

class ValueCodec {
 public:
  // kInvalidTable: the layout is unknown, the time column is missing, or a column was narrowed.
  static Result<std::shared_ptr<const ValueCodec>> make(std::shared_ptr<const TableRows> table);

  bool is_tagged() const { return tagged_; }
  // The tag is the commit time of the changelog batch, so that every replica computes the same one.
  bool tags_commit_time() const { return tagged_ && !time_column_; }
  // Clients get every stored value as it is.
  bool is_transparent() const { return !tagged_ && table_->schemas->widened_to() == model::SchemaId(1); }

  ExpiryCutoff cutoff(model::Timestamp now) const;
  // The tag of a row whose schema is a prefix of the newest. Nothing in the plain layout.
  Result<std::optional<int64_t>> tag_of(const StoredRow& row, model::Timestamp commit_time) const;
  // `stored` without its tag; nothing if it has expired. kCorruptRecord.
  Result<std::optional<ByteView>> unexpired(ByteView stored, ExpiryCutoff cutoff) const;

  // To the newest schema. Null for a prefix of it, and for an unknown schema.
  const format::RowConverter* converter(model::SchemaId schema) const;
  // `row` if its schema is a prefix of the newest, else a converted copy in `made`.
  Result<StoredRow> mergeable(const StoredRow& row, MadeRows& made) const;
  // If the plain `value` has a narrow schema, appends it to `out` in the newest one and returns true.
  Result<bool> widen(ByteView value, format::RowConverter::Scratch& scratch, Buffer& out) const;

 private:
  struct TimeColumn {
    size_t index;  // in the newest schema
    model::TimeZone zone;
    std::map<model::SchemaId, format::RowLayout> layouts;  // of the prefix schemas
  };
  explicit ValueCodec(std::shared_ptr<const TableRows> table) : table_(std::move(table)) {}
  Status find_time_column(const std::string& name);
  Result<int64_t> event_time(const StoredRow& row) const;

  const std::shared_ptr<const TableRows> table_;
  bool tagged_ = false;
  std::optional<TimeColumn> time_column_;
  std::map<model::SchemaId, format::RowConverter> converters_;
};

// Used by one thread at a time.
class ValueReader {
 public:
  ValueReader() = default;  // returns values as they are
  ValueReader(std::shared_ptr<const ValueCodec> codec, model::Timestamp now);

  bool is_transparent() const { return codec_ == nullptr; }
  // The plain value with the newest column types, valid until the next call; nothing if it has expired.
  Result<std::optional<ByteView>> read(ByteView stored);
  // The same in place.
  Status read_all(StoredValues& values);

 private:
  std::shared_ptr<const ValueCodec> codec_;  // null: transparent
  ExpiryCutoff cutoff_ = kNothingExpired;
  format::RowConverter::Scratch scratch_;
  Buffer widened_;  // empty unless the last value was converted
};

}  // namespace strom::kv
