// Stored views. They share their names, ACLs and error codes with tables. A server without views, such as
// Fluss's, has none and fails a change with kUnsupportedVersion. Lives on: the connection's loop.
#pragma once

#include "client/connection.h"
#include "model/stored_view.h"

namespace strom::client {

// Succeeds if the view exists with the same definition. kTableAlreadyExist if the name, in any case, belongs
// to a table or, without `replace`, to another view. It needs CREATE on the database, and `replace` also DROP
// on the view. Nothing checks the query here.
async::Task<Status> create_view(Connection& connection, model::NamedView view, bool replace,
                                async::Deadline deadline);
// Succeeds if there is no such view.
async::Task<Status> drop_view(Connection& connection, model::TablePath path, async::Deadline deadline);
// Returns nothing if there is no view of exactly this name. kAuthorization without DESCRIBE on the name.
async::Task<Result<std::optional<model::StoredView>>> get_view(Connection& connection, model::TablePath path,
                                                               async::Deadline deadline);
// These return the views that the user may describe, by name, with one request. A corrupt one has
// neither a query nor columns. kDatabaseNotExist.
async::Task<Result<std::vector<std::string>>> list_view_names(Connection& connection, std::string database,
                                                              async::Deadline deadline);
async::Task<Result<std::vector<model::NamedView>>> list_views(Connection& connection, std::string database,
                                                              async::Deadline deadline);

}  // namespace strom::client
