// Schemas: every schema that a table has had, by id, and how each relates to the newest. Columns correspond
// by column ID. Immutable; any thread. Upstream counterpart: metadata/SchemaGetter.
#pragma once

#include <map>
#include <memory>

#include "model/data_type.h"
#include "model/schema.h"

namespace strom::kv {

class Schemas {
 public:
  struct Entry {
    std::shared_ptr<const model::Schema> schema;
    model::DataType row_type;  // ROW of its columns
    // Its columns are the first ones of the newest schema, so its rows merge and log without conversion.
    bool is_prefix = true;
    bool is_narrow = false;  // one of its columns has a wider type in the newest schema
  };
  // Not empty.
  explicit Schemas(std::map<model::SchemaId, std::shared_ptr<const model::Schema>> all);

  // nullptr when the table has no such schema.
  const Entry* find(model::SchemaId id) const;
  model::SchemaId latest_id() const { return entries_.rbegin()->first; }
  const Entry& latest() const { return entries_.rbegin()->second; }
  const std::map<model::SchemaId, Entry>& all() const { return entries_; }
  // The schema after the last narrow one; 1 if none is narrow.
  model::SchemaId widened_to() const { return widened_to_; }

 private:
  std::map<model::SchemaId, Entry> entries_;
  model::SchemaId widened_to_{1};
};

}  // namespace strom::kv
