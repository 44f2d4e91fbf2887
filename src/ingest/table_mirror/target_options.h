// Which options and custom properties a target gets from its source, and how it follows their changes. Pure;
// any thread. Usage: docs/reference/mirroring.md.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/admin.h"
#include "model/mirror_report.h"
#include "model/pipeline.h"
#include "model/table_info.h"

namespace strom::ingest::table_mirror {

struct TargetSite {
  bool from_strom = true;  // The source is not a Fluss server.
  bool same_cluster = false;
  bool may_enable_lake = true;  // Without --set, only a new target gets its source's lake.
  model::LakeFormat default_lake_format = model::LakeFormat::kPaimon;
};

struct TargetOptions {
  model::TableDescriptor descriptor;                // without table.mirror
  std::vector<model::MirrorFinding> findings = {};  // without a subject
};

// Fails with kInvalidConfig if --set has an invalid value.
Result<TargetOptions> target_options(const model::TableInfo& source, const model::Pipeline& pipeline,
                                     const TargetSite& site);

using PropertyChecksums = std::map<std::string, uint32_t>;
// Covers the alterable options and the custom properties.
PropertyChecksums property_checksums(const model::TableDescriptor& wanted);
// Returns the changes since `applied` that the target still lacks. What a user has changed in the target thus
// stays until the source or --set changes the same key.
std::vector<client::PropertyChange> property_changes(const PropertyChecksums& applied,
                                                     const model::TableDescriptor& wanted,
                                                     const model::TableInfo& target);

}  // namespace strom::ingest::table_mirror
