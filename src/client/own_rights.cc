#include "client/own_rights.h"

#include <algorithm>

#include "client/call.h"
#include "rpc/proto/access.pb.h"
#include "rpc/proto/database.pb.h"

namespace strom::client {

async::Task<Status> check_read(Connection& connection, model::TablePath table, async::Deadline deadline) {
  proto::CheckReadRequest request;
  set_path(request.mutable_table_path(), table);
  STROM_CO_TRY(co_await ask_any<rpc::ApiKey::kCheckRead>(connection, std::move(request), deadline));
  co_return Status();
}

async::Task<Result<std::vector<std::string>>> visible_databases(Connection& connection,
                                                                async::Deadline deadline) {
  proto::ListDatabasesRequest request;
  request.set_with_granted_tables(true);
  const auto found =
      STROM_CO_TRY(co_await ask_any<rpc::ApiKey::kListDatabases>(connection, std::move(request), deadline));
  std::vector<std::string> names(found.database_name().begin(), found.database_name().end());
  std::ranges::sort(names);
  co_return names;
}

}  // namespace strom::client
