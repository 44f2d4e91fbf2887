// Reads another server's log inventory, for the coordinator. Lives on: the store's loop.
#pragma once

#include <map>

#include "metastore/metastore.h"
#include "model/table_bucket.h"

namespace strom::server {

// Where the logs ended that the server sealed at a graceful shutdown and has not found at a startup since.
async::Task<Result<std::map<model::TableBucket, model::Offset>>> read_sealed_ends(metastore::Metastore& store,
                                                                                  model::ServerId server);

}  // namespace strom::server
