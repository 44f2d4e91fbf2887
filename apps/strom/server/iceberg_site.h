// Tells the built-in catalog where a table is, by the rules of the lake and of clients' S3 tokens. Any
// thread.
#pragma once

#include "catalog/table_site.h"
#include "server/core/context.h"

namespace strom::app {

// `options` include the dynamic configuration. The table is an Iceberg table of the Hadoop catalog.
Result<catalog::TableSite> iceberg_site(const server::ServerFacts& facts, const Options& options,
                                        const model::TableInfo& table);

}  // namespace strom::app
