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
  bool tiered = false;  // kResume: the server has registered a snapshot of this lake table
};

// The map to start from; nullopt if there is nothing to do. kInvalidTable if the lake table has a newer
// schema.
Result<std::optional<ColumnMap>> starting_map(const Evolution& evolution, const LakeColumns& lake,
                                              bool has_snapshots);

struct FieldPlan {
  struct Source {
    std::optional<int32_t> field = std::nullopt;  // absent: add a field
    bool adopted = false;                         // found by name, so its type must already be right
  };
  std::vector<Source> columns;  // in the order of the schema
  std::set<int32_t> dropped;    // field IDs
  std::vector<int32_t> others;  // the system columns and those of other engines, in their order
};

// kInvalidTable if a column's new name belongs to one of the other fields.
Result<FieldPlan> plan_fields(const ColumnMap& map, const LakeColumns& lake, const model::Schema& schema);

// The names of the columns of `before` that `after` renames or drops.
std::vector<std::string> vacated_names(const model::Schema& before, const model::Schema& after);

}  // namespace strom::lake
