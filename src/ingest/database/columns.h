// How the columns of a source table correspond to those of its target: by name. Pure. Every error is
// kTableBroken, and says what differs.
#pragma once

#include "ingest/source.h"
#include "model/column_changes.h"

namespace strom::ingest::database {

Result<model::Schema> target_schema(const SourceTable& table);
// Checks that the primary keys have the same columns and types.
Status check_same_key(const model::Schema& schema, const SourceTable& table);
// Returns the changes with which a target follows the catalog and keeps its rows.
Result<model::ColumnChanges> changes_to_follow(const model::Schema& schema, const SourceTable& table);
// Returns the columns that an empty target must lose before it can follow the catalog.
std::vector<std::string> obsolete_columns(const model::Schema& schema, const SourceTable& table);
// Checks that the log shows no column that was dropped or narrowed, even if the catalog has it again.
Status check_succession(const SourceTable& earlier, const SourceTable& later);

// Converts the rows of one definition of a source table. In a replay, the target may have more columns,
// which stay null, and wider ones.
class RowMapper {
 public:
  static Result<RowMapper> make(const SourceTable& table, const model::Schema& schema);

  void convert(format::RowValue& row) const;
  // Returns the ascending target columns of a partial update.
  std::vector<int32_t> changed_columns(const SourceRow& row) const;

  // These take rows and columns of the source.
  bool is_key(size_t column) const;
  bool same_key(const format::RowValue& a, const format::RowValue& b) const;

 private:
  std::vector<size_t> targets_;  // by source column
  std::vector<size_t> key_;
  std::vector<std::pair<size_t, model::DataType>> widened_;
  size_t width_ = 0;
  bool in_order_ = true;
};

// Returns the key of a converted row for a message, such as "id=7".
std::string key_text(const format::RowValue& row, const model::Schema& schema);

}  // namespace strom::ingest::database
