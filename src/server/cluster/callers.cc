#include "server/cluster/callers.h"

#include "base/logging.h"
#include "coordinator/registrations.h"
#include "rpc/identity.h"
#include "rpc/messages/fetch_log.h"
#include "rpc/proto/identity.pb.h"
#include "rpc/typed.h"
#include "server/cluster/identity.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kRegistrationsRetryPause = std::chrono::seconds(1);

Result<proto::IdentifyResponse> identify_to(const ServerFacts& facts, bool is_coordinator,
                                            const rpc::RequestContext& context,
                                            const proto::IdentifyRequest& request) {
  const std::string& own = facts.identity->cluster_id();
  if (request.cluster_id() == own && context.current != nullptr) {
    auto member = std::make_shared<rpc::ConnectionInfo>(**context.current);
    member->client_software = rpc::kMemberSoftware;
    *context.current = std::move(member);
  } else if (request.has_cluster_id() && request.cluster_id() != own) {
    log_warn("server", "a process of another cluster has connected peer={}", context.connection->peer);
  }
  proto::IdentifyResponse response;
  response.set_cluster_id(own);
  if (facts.server != model::kNoServer) response.set_tablet_server_id(facts.server.value);
  response.set_is_coordinator(is_coordinator);
  return response;
}

// STROM_ACT_AS comes from the services of a server, which are clients.
bool is_sent_by_servers(const rpc::ApiRow& row) {
  return row.permission.operation == rpc::Operation::kInternal && row.key != rpc::ApiKey::kActAs;
}

Status check_calling_server(const Services& services, const rpc::RequestContext& context) {
  const rpc::ConnectionInfo& caller = *context.connection;
  Identity& identity = *services.facts().identity;
  if (caller.client_software == rpc::kMemberSoftware) return {};
  const bool is_fluss = caller.client_software == rpc::kFlussSoftware;
  if (!is_fluss && !identity.requires_identified_peers()) return {};
  const std::string_view reason =
      is_fluss ? "it is a Fluss server, which cannot be part of a Strom cluster; stop it"
               : "it did not identify itself as a member of this cluster; upgrade or stop it";
  const std::string host = caller.peer.substr(0, caller.peer.rfind(':'));
  const std::string message = fmt::format("refused a request from a server at {}: {}", host, reason);
  const async::Instant now = services.loop().now();
  identity.report({identity_issue::kPeer, host, message, now + kPeerIssueLifetime}, now);
  return Error{ErrorCode::kAuthorization, message};
}

}  // namespace

void serve_identity(rpc::Dispatcher& dispatcher, const Services& services, bool is_coordinator) {
  rpc::serve<rpc::ApiKey::kIdentify>(
      dispatcher,
      [&services, is_coordinator](const rpc::RequestContext& context, const proto::IdentifyRequest& request) {
        return async::ready(identify_to(services.facts(), is_coordinator, context, request));
      });
  for (const rpc::ApiRow& row : rpc::api_table()) {
    if (!is_sent_by_servers(row) || !dispatcher.serves(row.key)) continue;
    dispatcher.precede(row.key, [&services](const rpc::RequestContext& context, const Slice&) {
      return check_calling_server(services, context);
    });
  }
  if (!dispatcher.serves(rpc::ApiKey::kFetchLog)) return;
  dispatcher.precede(rpc::ApiKey::kFetchLog,
                     [&services](const rpc::RequestContext& context, const Slice& body) {
                       const bool is_follower =
                           context.connection->session.internal && rpc::FetchLogRequest::names_follower(body);
                       return is_follower ? check_calling_server(services, context) : Status();
                     });
}

Task<void> report_refused_servers(metastore::Metastore& store, Identity& identity, async::TaskScope& scope) {
  async::WaitList changes(scope.loop());
  std::map<model::ServerId, std::string> reported;
  while (!scope.stopping()) {
    bool changed = false;
    const auto watch = coordinator::watch_registrations(store, [&changes, &changed] {
      changed = true;
      changes.notify_all();
    });
    auto found = co_await coordinator::read_registrations(store);
    if (!found.ok()) {
      co_await async::sleep_for(scope.loop(), kRegistrationsRetryPause, &scope.stop_source());
      continue;
    }
    for (const auto& [server, message] : std::exchange(reported, found->refused)) {
      if (!reported.contains(server))
        identity.resolve(identity_issue::kRefusedServer, fmt::to_string(server.value));
    }
    for (const auto& [server, message] : reported)
      identity.report({identity_issue::kRefusedServer, fmt::to_string(server.value), message},
                      scope.loop().now());
    while (!changed && !scope.stopping()) co_await changes.wait(scope.until_stopped());
  }
}

}  // namespace strom::server
