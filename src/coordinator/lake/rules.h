// What CREATE TABLE and ALTER TABLE may do with lake tables, and what the lake catalog must do first. Pure.
// Written down in docs/reference/lakehouse.md. Upstream counterparts: CoordinatorService, MetadataManager.
#pragma once

#include "coordinator/lake/config.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

// With the dynamic configuration applied.
LakeConfig lake_config(const State& state, const Settings& settings);
bool is_lake_enabled(const model::Properties& properties);
// A successor becomes one only with its name.
inline bool is_lake_table(const TableState& table) {
  return is_lake_enabled(table.registration.properties) && !model::successor_number(table.path.table);
}
inline bool awaits_lake_name(const TableState& table) { return table.lake && table.lake->awaits_name; }
// Returns nothing unless Strom can move the lake table of a table with these properties.
std::optional<model::LakeFormat> movable_format(const model::Properties& properties);
// Returns whether the lake table of a table's name is that table's. The catalog checks this when the lake is
// enabled, and a registered snapshot reserves the name while it is disabled.
bool owns_lake(const model::Properties& properties, const std::optional<model::LakeTableNode>& node);
// Readers of such a table see new rows only after a compaction, whose lower offsets the Flink job registers.
bool has_deletion_vectors(const TableState& table);
// Changes whenever a bucket of the table accepts a loss or has an unclean election.
int64_t lake_losses(const TableState& table);
// Whether release 0.4 may have restored the table from a damaged copy, and no check has told yet.
bool awaits_salvage_check(const TableState& table);
// Returns the node after that check. Until then, every server serves that of a salvaged table.
model::LakeTableNode after_salvage_check(model::LakeTableNode node, bool is_salvaged);
// Returns the table's lake node with one more loss, which makes every round that has begun fail.
model::LakeTableNode lake_node_after_loss(const TableState& table);

// For a new table that enables the lake: checks that it may, and adds its format and defaults.
Status complete_new_lake_table(const LakeConfig& config, model::TableDescriptor& table);
// The same for the properties that an ALTER TABLE of `keys` leads to. kInvalidAlterTable, kInvalidConfig.
Status complete_lake_alteration(const LakeConfig& config, const TableState& table,
                                std::span<const std::string> keys, model::Properties& properties);
// What the lake's format demands of a table that has the lake enabled.
Status check_lake_table(const model::TableOptions& options, const model::TableDescriptor& table);
// Returns the error for a bucket key of several columns in a table whose lake format is Iceberg.
Error iceberg_bucket_key_error(size_t columns);

// kLakeTableAlreadyExist if another table tiers into the lake table that `ddl` creates.
Status check_lake_path_is_free(const State& state, const LakeDdl& ddl);

// The catalog operation that must precede a table's change from `previous` (null at creation) to `next`.
Result<std::optional<LakeDdl>> required_lake_ddl(const TablePath& path,
                                                 const model::TableDescriptor* previous,
                                                 const model::TableDescriptor& next);

}  // namespace strom::coordinator
