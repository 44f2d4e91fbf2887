// A rebuild: a table mirror fills a table's successor, and a switch ends it. Values; any thread. Format:
// docs/formats/nodes.md. Rationale: docs/decisions/0122-switches.md. Fluss has no counterpart.
#pragma once

#include <optional>
#include <string>

#include "model/pipeline.h"
#include "model/table_info.h"

namespace strom::model {

// A rebuilt table has this custom property: the ID that it had before its first rebuild.
inline constexpr std::string_view kRebuiltFromKey = "strom.rebuilt-from";

// Tables have the same origin if rebuilds have made one from the other.
std::string origin_of(TableId table, const Properties& custom_properties);

std::string rebuild_pipeline_name(TableId table);
Pipeline rebuild_pipeline(const TableInfo& table, ReplacementId id, std::optional<int32_t> buckets,
                          Properties options);
// Returns nothing for another kind of pipeline.
std::optional<ReplacementId> rebuild_of(const Pipeline& pipeline);
// It requires the pipeline of a rebuild.
TablePath rebuilt_path(const Pipeline& pipeline);

}  // namespace strom::model
