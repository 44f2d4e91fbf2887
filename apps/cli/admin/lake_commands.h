// What `strom lake status` and `strom lake sync` do.
#pragma once

#include "cli/output/listing.h"
#include "cli/session.h"
#include "client/lake.h"

namespace strom::app {

// `strom` lists these commands, and `strom-lake` runs them.
inline constexpr const char* kLakeSnapshotsDescription =
    "List the snapshots of a table's lake, oldest first.";
inline constexpr const char* kLakeRepairDescription =
    "Compare a table with its lake, and print a plan that brings back every row that still exists.";

// Of all lake tables, or in more detail of one. Its snippets name `catalog_url`, unless that is empty.
Status print_lake_status(Session& session, const std::optional<model::TablePath>& path,
                         const std::string& catalog_url, Output output);
// Returns when the lake has all rows that were acknowledged before the call.
Status sync_lake_table(Session& session, const model::TablePath& path, Output output);

}  // namespace strom::app
