// What clients are told about a lake's catalog and store. Any shard. Written down in
// docs/operations/remote-storage.md.
#pragma once

#include "coordinator/lake/config.h"

namespace strom::server {

// Adds `table.datalake.FORMAT.*` to a table's properties: the catalog's options without secrets, and the
// endpoint, region and path style with which the server reaches the warehouse.
void report_lake_catalog(const coordinator::LakeConfig& config, model::LakeFormat format,
                         model::Properties& properties);

}  // namespace strom::server
