// Turns versions of another registry into the entries of STROM_IMPORT_SCHEMAS, in the forms that an import
// through the REST API stores. Pure; any thread.
#pragma once

#include <vector>

#include "registry/registry_reader.h"
#include "rpc/proto/import_schemas.pb.h"

namespace strom::registry {

struct ImportPlan {
  std::vector<proto::PbImportEntry> entries = {};  // each after those that it refers to
  std::map<VersionKey, std::string> skipped = {};  // with the reasons
};

// Plans the versions `wanted` of `listing`, and all that they refer to. Each ends up in one of the two
// members.
ImportPlan plan_versions(const Listing& listing, const std::vector<VersionKey>& wanted);

}  // namespace strom::registry
