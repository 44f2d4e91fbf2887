// What the status of a mirror says about its consumer groups. Pure; any thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "ingest/topic_mirror/groups_ledger.h"
#include "model/mirror_report.h"
#include "model/pipeline.h"

namespace strom::ingest::topic_mirror {

struct GroupsSummary {
  model::MirroredGroups groups = {};  // without the time of the last round
  std::vector<model::SourceWarning> warnings = {};
};

// The size of the result does not grow with the number of groups. `targets` are the pipeline's.
GroupsSummary summarize_groups(const GroupLedger& ledger, const std::vector<model::PipelineTable>& targets,
                               async::Instant now);

// Returns the command that deletes a group's offsets in these tables, after which they are copied again.
std::string command_to_copy_again(const std::string& group, const std::vector<std::string>& tables);

}  // namespace strom::ingest::topic_mirror
