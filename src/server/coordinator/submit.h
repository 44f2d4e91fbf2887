// How the handlers of this directory bring a client's wish to the coordinator. The event crosses to the home
// shard; whoever asked gets the coordinator's answer. Upstream counterpart: CoordinatorService (its way to
// the event manager).
#pragma once

#include "rpc/proto/common.pb.h"
#include "server/core/context.h"
#include "server/core/handlers.h"

namespace strom::server {

// kNotCoordinatorLeader when this process has no coordinator. `client` is the address that the log names.
async::Task<Status> submit(Services& services, coordinator::Event event, std::string client = {});
// It is the part of that on the home shard, which does not protect the system database.
async::Task<Status> submit_at_home(Home& home, coordinator::Event event, std::string client);

// Returns no_coordinator(), or names the metadata store if that keeps this process from becoming active.
Error why_no_coordinator(const metastore::Metastore& store);

// Like serve_with(), for a function that takes the client's address.
template <rpc::ApiKey kKey>
void serve_with_client(rpc::Dispatcher& dispatcher, Services& services,
                       ApiFunction<kKey, Services&, std::string> function) {
  rpc::serve<kKey>(dispatcher, [&services, function](const rpc::RequestContext& context, auto request) {
    return function(services, context.connection->peer, std::move(request));
  });
}

template <class Asked>
async::Task<Result<typename Asked::Answer>> ask_at_home(Home& home, Asked event) {
  const auto coordinator = home.coordinator;
  if (coordinator == nullptr) co_return no_coordinator();
  co_return co_await coordinator->ask(std::move(event));
}
// The same for an event that has an answer of its own.
template <class Asked>
async::Task<Result<typename Asked::Answer>> ask(Services& services, Asked event) {
  co_return co_await services.home(
      [event = std::move(event)](Home& home) { return ask_at_home(home, event); });
}

// Clients find a coordinator that was just elected, and may still read the state. The work may go on when it
// has resigned: it is there until then.
template <class F>
std::invoke_result_t<const F&, coordinator::Remote&> run_at_home(Home& home, F function) {
  const auto coordinator = home.coordinator;
  const auto remote = home.remote;
  if (coordinator == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator->until_leads());
  co_return co_await function(*remote);
}
// The same for what concerns the remote directory: runs `function(coordinator::Remote&)`, which returns a
// Task of a Result and owns what it uses, on the home shard.
template <class F>
auto on_coordinator(Services& services, F function) {
  return services.home([function = std::move(function)](Home& home) { return run_at_home(home, function); });
}

// Returns the replicas that a request has chosen, from its PbReplicaList messages.
template <class Messages>
std::vector<std::vector<model::ServerId>> chosen_replicas(const Messages& messages) {
  std::vector<std::vector<model::ServerId>> chosen;
  for (const auto& message : messages) {
    std::vector<model::ServerId>& replicas = chosen.emplace_back();
    for (const int32_t server : message.server_id()) replicas.emplace_back(server);
  }
  return chosen;
}

// Bound the work of decoding a DDL request, which is quadratic in places.
Status check_change_count(int changes);
Status check_descriptor_bytes(ErrorCode code, size_t bytes);

// Changes of options as they stand in a request, sorted by what they do. A key that comes twice has its last
// change.
struct OptionChanges {
  model::Properties set;
  std::vector<std::string> reset;
};
// kUnknownServerError for operations that options of tables and databases don't have: append and subtract.
Status add_change(const proto::PbAlterConfig& message, OptionChanges& changes);
template <class Messages>
Result<OptionChanges> option_changes(const Messages& messages) {
  STROM_TRY(check_change_count(messages.size()));
  OptionChanges changes;
  for (const proto::PbAlterConfig& message : messages) STROM_TRY(add_change(message, changes));
  return changes;
}

}  // namespace strom::server
