// What an engine needs to open a table's files, under the names of Iceberg's libraries. Any loop. Written
// down in docs/reference/lakehouse-catalogs.md.
#pragma once

#include "catalog/table_metadata.h"
#include "catalog/table_site.h"
#include "fs/file_system.h"

namespace strom::catalog {

// Returns where the site's object store is, as far as engines cannot tell by themselves; nothing for local
// files.
model::Properties store_address(const fs::FileSystem& files, const TableSite& site);

// Returns the scope for a Paimon or Iceberg table that another cluster may still fill. It covers the files
// that describe the table, and none with values of rows.
fs::TokenScope empty_lake_scope(std::string principal, const std::string& root, bool is_paimon);

// Returns temporary credentials that read and list the table's directory and nothing else; nothing except
// on S3. Fails with kRequestTimeOut while STS is unavailable, and with another code if there can be none.
// The references outlive the task.
async::Task<Result<model::Properties>> vend_credentials(async::EventLoop& loop, fs::FileSystem& files,
                                                        const TableSite& site, const TableMetadata& table,
                                                        std::string principal);

// Returns why the store's last call to STS failed. A store that makes no such calls has no failure.
Status sts_status(const fs::FileSystem& files);

}  // namespace strom::catalog
