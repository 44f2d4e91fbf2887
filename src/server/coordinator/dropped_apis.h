// What the handlers of drops share with STROM_LIST_DROPPED_TABLES, STROM_UNDROP_TABLE and STROM_PURGE_TABLE.
// Lives on: the connection's shard.
#pragma once

#include "rpc/dispatcher.h"
#include "rpc/proto/dropped.pb.h"
#include "server/coordinator/dropped_tables.h"
#include "server/coordinator/submit.h"

namespace strom::server {

void serve_dropped_tables(rpc::Dispatcher& dispatcher, Services& services);

void write(const model::DroppedTable& entry, proto::PbDroppedTable& message);

template <class Message>
void write_dropped_tables(const DroppedTables::Entries& entries, Message& message) {
  for (const model::DroppedTable& entry : entries) write(entry, *message.add_tables());
}

// Of a DropTableRequest or a DropDatabaseRequest.
template <class Request>
// NOLINTNEXTLINE(performance-unnecessary-value-param): It is moved.
DropRequest drop_request(const Request& request, std::string client) {
  DropRequest drop{.ignore_if_missing = request.ignore_if_not_exists(), .client = std::move(client)};
  if (!request.has_options()) return drop;
  const proto::PbDropOptions& options = request.options();
  drop.mode = options.purge() ? DropRequest::Mode::kPurge : DropRequest::Mode::kKeep;
  if (options.has_table_id()) drop.id = model::TableId(options.table_id());
  if (options.has_protect_ms()) drop.protect = Millis(options.protect_ms());
  return drop;
}

template <class F>
std::invoke_result_t<const F&, DroppedTables&> run_on_dropped_tables(Home& home, F function) {
  const auto dropped = home.dropped;
  if (dropped == nullptr) co_return why_no_coordinator(home.metastore);
  co_return co_await function(*dropped);
}
// Runs `function(DroppedTables&)`, which returns a Task of a Result and owns what it uses, on the home shard.
template <class F>
auto on_dropped_tables(Services& services, F function) {
  return services.home(
      [function = std::move(function)](Home& home) { return run_on_dropped_tables(home, function); });
}

}  // namespace strom::server
