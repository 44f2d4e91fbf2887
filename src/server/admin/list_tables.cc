// LIST_TABLES: names of a database's tables, and on request their outlines from the metadata cache.
#include "async/wait_list.h"
#include "rpc/proto/table.pb.h"
#include "rpc/table_outline.h"
#include "server/core/handlers.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

namespace {

constexpr size_t kOutlinesPerTurn = 500;  // Then the shard's other work goes first.

async::Task<Result<proto::ListTablesResponse>> list(Services& services, proto::ListTablesRequest request) {
  auto names = STROM_CO_TRY(co_await services.home([database = request.database_name()](Home& home) {
    return list_tables(home.metastore, home.loop, database);
  }));
  proto::ListTablesResponse response;
  for (size_t i = 0; request.with_outlines() && i < names.size(); ++i) {
    if ((i + 1) % kOutlinesPerTurn == 0) (void)co_await async::sleep_for(services.loop(), Millis(1));
    const auto* known = services.metadata().find(model::TablePath{request.database_name(), names[i]});
    if (known != nullptr && known->info != nullptr)
      *response.add_outlines() = rpc::outline_of_table(*known->info, request.with_columns());
  }
  for (std::string& name : names) response.add_table_name(std::move(name));
  co_return response;
}

}  // namespace

void serve_list_tables(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListTables>(dispatcher, services, list);
}

}  // namespace strom::server
