#include "client/table_outlines.h"

#include <algorithm>
#include <set>

#include "client/call.h"
#include "client/own_rights.h"
#include "rpc/table_outline.h"

namespace strom::client {

async::Task<Result<std::vector<proto::PbTableOutline>>> list_table_outlines(Connection& connection,
                                                                            std::string database,
                                                                            bool with_columns,
                                                                            async::Deadline deadline) {
  proto::ListTablesRequest request;
  request.set_database_name(database);
  request.set_with_outlines(true);
  request.set_with_columns(with_columns);
  auto listed =
      STROM_CO_TRY(co_await ask_any<rpc::ApiKey::kListTables>(connection, std::move(request), deadline));
  std::set<std::string> lacking(listed.table_name().begin(), listed.table_name().end());
  std::vector<proto::PbTableOutline> outlines;
  for (proto::PbTableOutline& outline : *listed.mutable_outlines()) {
    if (lacking.erase(outline.name()) > 0) outlines.push_back(std::move(outline));
  }
  // The server has not heard of these tables yet, or it is of a version without outlines.
  Admin admin(connection);
  for (const std::string& name : lacking) {
    const model::TablePath path{database, name};
    const Result<model::TableInfo> table = co_await admin.table(path, deadline);
    if (table.code() == ErrorCode::kTableNotExist || table.code() == ErrorCode::kAuthorization) continue;
    if (!table.ok()) co_return table.error();
    const Status readable = co_await check_read(connection, path, deadline);
    outlines.push_back(rpc::outline_of_table(*table, with_columns));
    outlines.back().set_read_denied(readable.code() == ErrorCode::kAuthorization);
  }
  std::ranges::sort(outlines, [](const auto& a, const auto& b) { return a.name() < b.name(); });
  co_return outlines;
}

}  // namespace strom::client
