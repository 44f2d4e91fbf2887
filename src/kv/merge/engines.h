// The merge engines behind make_merger(), one file each, and what they share. Internal to merge/. Pure; any
// thread. Rules: docs/formats/changelog.md. Upstream counterparts: kv/rowmerger/*RowMerger, kv/partialupdate.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "kv/merge/merger.h"

namespace strom::kv {

// The key has the row that is put, whose columns are in `made`.
inline Merged as_written(const StoredRow& row, const MadeRows& made) {
  return {.kind = Merged::Kind::kRow, .row = row, .fields = made.new_fields};
}

// Answers removals as the table's delete behavior says, whatever the engine.
class EngineMerger : public Merger {
 public:
  explicit EngineMerger(model::DeleteBehavior deletes) : deletes_(deletes) {}
  Result<Merged> remove(const std::optional<StoredRow>& old, MadeRows& made) const final;

 protected:
  // Of a row that is there, in a table that allows it.
  virtual Result<Merged> remove_row(const StoredRow& old, MadeRows& made) const;

 private:
  model::DeleteBehavior deletes_;
};

// Cuts rows whose schema is a prefix of the newest into the columns of that one, and joins such columns.
class NewestRows {
 public:
  explicit NewestRows(std::shared_ptr<const TableRows> table);

  const TableRows& table() const { return *table_; }
  const model::Schema& schema() const { return *table_->schemas->latest().schema; }
  const model::DataType& type_of(size_t column) const {
    return table_->schemas->latest().row_type.fields[column].type;
  }
  size_t arity() const { return layouts_.back().second.arity(); }

  // `fields` gets one entry for each column; null where the row's schema lacks it. kSchemaNotExist,
  // kCorruptRecord.
  Status split(const StoredRow& row, std::vector<format::FieldBytes>& fields) const;
  // One column.
  Result<format::FieldBytes> field(const StoredRow& row, size_t column) const;
  Merged join(std::span<const format::FieldBytes> fields, MadeRows& made) const;

 private:
  Result<const format::RowLayout*> layout_of(model::SchemaId schema) const;

  std::shared_ptr<const TableRows> table_;
  std::vector<std::pair<model::SchemaId, format::RowLayout>> layouts_;  // ascending
};

// Gives a row that is inserted its id in the table's auto-increment column, of which there is one.
Result<Merged> with_next_id(const NewestRows& rows, const StoredRow& row, int64_t id, MadeRows& made);

// The columns that a partial update writes, by their position in the newest schema; the primary key is among
// them.
class TargetColumns {
 public:
  // kInvalidTargetColumn: a position is no column, a column of the primary key is missing, or another column
  // is NOT NULL, so that rows without it could not be inserted. With `takes_not_null`, such a column may be
  // among the positions.
  static Result<TargetColumns> make(const model::Schema& schema, std::span<const int32_t> positions,
                                    bool takes_not_null);

  bool contains(size_t column) const { return targeted_[column]; }
  bool in_key(size_t column) const { return in_key_[column]; }
  bool only_key() const { return targeted_ == in_key_; }
  // Sets what is not written to null; true when something was not null.
  bool clear_others(std::span<format::FieldBytes> fields) const;

  // What a delete makes of a row: the columns that are written lose their values, and a row that has no
  // others is gone. kInvalidTargetColumn if one of them is NOT NULL.
  Result<Merged> remove_from(const StoredRow& old, const NewestRows& rows, MadeRows& made) const;

 private:
  std::vector<bool> targeted_;
  std::vector<bool> in_key_;
};

std::unique_ptr<Merger> make_last_row_merger(model::DeleteBehavior deletes);
std::unique_ptr<Merger> make_partial_merger(std::shared_ptr<const TableRows> table, TargetColumns targets,
                                            model::DeleteBehavior deletes);
std::unique_ptr<Merger> make_first_row_merger(model::DeleteBehavior deletes);
// For a mirror of such a table: it overwrites and deletes, but leaves an equal row alone. `rows` outlives it.
std::unique_ptr<Merger> make_mirrored_first_row_merger(const NewestRows& rows);
Result<std::unique_ptr<Merger>> make_versioned_merger(std::shared_ptr<const TableRows> table,
                                                      model::DeleteBehavior deletes);
Result<std::unique_ptr<Merger>> make_aggregation_merger(std::shared_ptr<const TableRows> table,
                                                        std::optional<TargetColumns> targets,
                                                        model::DeleteBehavior deletes);

}  // namespace strom::kv
