// The merger of tables with sequence groups (model/sequence_groups.h). Pure; any thread. Rules:
// docs/formats/changelog.md.
#pragma once

#include "kv/merge/engines.h"
#include "model/sequence_groups.h"

namespace strom::kv {

// As make_merger() without groups, which must be those of the newest schema. An overwriting put ignores them.
// kInvalidTargetColumn also if the request targets part of a group.
Result<std::unique_ptr<Merger>> make_merger(std::shared_ptr<const TableRows> table,
                                            const MergeRequest& request,
                                            std::vector<model::SequenceGroup> groups);

Result<std::unique_ptr<Merger>> make_sequence_merger(std::shared_ptr<const TableRows> table,
                                                     std::vector<model::SequenceGroup> groups,
                                                     const std::optional<TargetColumns>& targets,
                                                     model::DeleteBehavior deletes);

}  // namespace strom::kv
