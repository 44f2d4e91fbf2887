// Evolution: brings a lake table's columns to a schema that the server has committed, by column ID (LAKE-10).
// This part is the same for all formats. Pure; any thread. Described in docs/formats/lake-columns.md.
#pragma once

#include <set>

#include "lake/column_map.h"

namespace strom::lake {

struct Evolution {
  enum class Mode : uint8_t {
    kFollow,   // only if the lake table has a column map, and an older schema
    kPrepare,  // before an ALTER: also stores the first column map
    kResume,   // when the lake is enabled: the lake table may have missed any changes, or be another table's
    kClaim,    // as kFollow, but also stores the first column map and `owner`
    kRestore,  // as kClaim, and undoes what other engines did to the table's columns; destroys no value
  };
  Mode mode = Mode::kFollow;
  std::string table;  // table_identity()
  model::SchemaId schema_id{};
  model::TableDescriptor descriptor;
  // kPrepare: nothing is written unless the lake table could go on to this schema.
  std::optional<model::TableDescriptor> proposed = std::nullopt;
  // kResume: the name under which each column was added, by column ID and including dropped columns. A field
  // that no map covers has never been renamed.
  std::map<int32_t, std::string> first_names = {};
  bool tiered = false;     // kResume: the server has registered a snapshot of this lake table
  std::string owner = {};  // kClaim, kRestore: the value of the table property `strom.owner`, unless empty
  std::string name = {};   // of the table, for the remedy in errors

  bool claims() const { return mode == Mode::kClaim || mode == Mode::kRestore; }
};

// The map to start from; nullopt if there is nothing to do. kInvalidTable if the lake table has a newer
// schema.
Result<std::optional<ColumnMap>> starting_map(const Evolution& evolution, const LakeColumns& lake,
                                              bool has_snapshots);

// For kRestore: returns the fields that the lake table should have, and makes `map` describe them. New fields
// get the IDs after `last_id`. kInvalidTable with the reason.
Result<LakeFields> restored_fields(const Evolution& evolution, const LakeColumns& lake, ColumnMap& map,
                                   int32_t& last_id);

// Whether mapped fields take the names and types of their columns. If the lake table has this schema already,
// a difference is another engine's change, which check_mapped_columns() reports.
bool updates_fields(const Evolution& evolution, const ColumnMap& map);

struct FieldPlan {
  struct Source {
    std::optional<int32_t> field = std::nullopt;  // absent: add a field
    bool adopted = false;                         // found by name, so its type must already be right
    bool lost = false;  // another engine dropped the field; it stays mapped, and none is added
  };
  std::vector<Source> columns;  // in the order of the schema
  std::set<int32_t> dropped;    // field IDs
  std::vector<int32_t> others;  // the system columns and those of other engines, in their order
};

// kInvalidTable if a field that is found by name has another type, or if `update` and a column's new name
// belongs to one of the other fields.
Result<FieldPlan> plan_fields(const ColumnMap& map, const LakeColumns& lake, const model::Schema& schema,
                              bool update = true);

// Moves the columns that `schema` lacks to `map.dropped`.
void retire_columns(ColumnMap& map, const model::Schema& schema);

// kInvalidTable, naming the column, unless the lake table holds all columns of `schema`.
Status check_evolved(const Evolution& evolution, const LakeColumns& lake, const ColumnMap& map,
                     const model::Schema& schema);

// The names of the columns of `before` that `after` renames or drops.
std::vector<std::string> vacated_names(const model::Schema& before, const model::Schema& after);

}  // namespace strom::lake
