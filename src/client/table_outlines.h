// The outlines of a database's tables, usually with one request. Lives on: the connection's loop.
#pragma once

#include <string>
#include <vector>

#include "client/connection.h"
#include "rpc/proto/table.pb.h"

namespace strom::client {

// Returns the tables that the user may describe, by name. An outline comes from a server's metadata cache,
// which follows an ALTER within moments. kDatabaseNotExist.
async::Task<Result<std::vector<proto::PbTableOutline>>> list_table_outlines(Connection& connection,
                                                                            std::string database,
                                                                            bool with_columns,
                                                                            async::Deadline deadline);

}  // namespace strom::client
