#include "server/cluster/readiness.h"

#include <algorithm>

#include "rpc/proto/metadata.pb.h"
#include "rpc/proto/status.pb.h"
#include "rpc/typed.h"
#include "server/cluster/server_tls.h"
#include "server/metadata/server_list.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kReadinessPollTimeout = std::chrono::milliseconds(800);
// /ready needs no login, so its callers must not be able to flood the other servers.
constexpr async::Duration kReadinessLifetime = std::chrono::milliseconds(250);
constexpr size_t kMaxPolledServers = 5;

}  // namespace

// A tablet server asks whether the others list it, and only those with a session vote. A coordinator asks
// whether they have the metadata store.
struct Readiness::Poll {
  explicit Poll(async::EventLoop& loop) : answered(loop) {}
  size_t open = 0;
  size_t yes = 0;
  size_t no = 0;
  size_t reached_tablet_servers = 0;
  async::WaitList answered;
};

Readiness::Readiness(const Services& services, Home& home, std::string listener)
    : services_(services),
      home_(home),
      peers_(services.runtime().network(), services.loop(), std::move(listener),
             {.tablet_server = [this](model::ServerId server) { return endpoints_of(server); },
              .coordinator =
                  [this] {
                    const auto& coordinator = services_.metadata().coordinator();
                    return coordinator ? coordinator->endpoints : std::vector<model::Endpoint>();
                  }},
             {.identity = *services.facts().identity, .security = services.facts().tls->peer_security()}),
      refreshed_(services.loop()),
      scope_(services.loop()) {}

Task<void> Readiness::stop() {
  co_await scope_.stop();
  co_await peers_.close();
}

std::vector<model::Endpoint> Readiness::endpoints_of(model::ServerId server) const {
  const auto& cached = services_.metadata().servers();
  if (cached.contains(server)) return cached.at(server).endpoints;
  if (home_.servers == nullptr || !home_.servers->last()) return {};
  const auto& registered = home_.servers->last()->tablet_servers;
  return registered.contains(server) ? registered.at(server).endpoints : std::vector<model::Endpoint>();
}

std::vector<rpc::Channel*> Readiness::other_tablet_servers() {
  std::vector<rpc::Channel*> channels;
  const auto add = [&](const auto& servers) {
    for (const auto& [id, address] : servers) {
      if (id != services_.facts().server) channels.push_back(&peers_.tablet_server(id));
    }
  };
  add(services_.metadata().servers());
  if (home_.servers != nullptr && home_.servers->last()) add(home_.servers->last()->tablet_servers);
  return channels;
}

Task<Status> Readiness::check() {
  if (services_.tablet_shards() > 0 && !services_.tablet().has_roles) {
    co_return make_error(ErrorCode::kServerNotExist,
                         "tablet server {} has not received its roles from the coordinator yet",
                         services_.facts().server);
  }
  const bool is_fresh = checked_ && scope_.loop().now() - *checked_ < kReadinessLifetime;
  if (!is_fresh && !checking_ && !scope_.spawn(refresh())) co_return Services::stopping();
  while (checking_) co_await refreshed_.wait(async::Deadline{});
  co_return last_;
}

Task<void> Readiness::refresh() {
  checking_ = true;
  last_ = co_await (services_.tablet_shards() > 0 ? check_tablet_server() : check_coordinator());
  checked_ = scope_.loop().now();
  checking_ = false;
  refreshed_.notify_all();
}

// With the metadata store, one server that lists this one is enough: the others may be the dropped ones.
// Without it, one that does not is enough. Without any vote, the store may be down for all, but a minority
// must assume that the others have gone on.
Task<Status> Readiness::check_tablet_server() {
  const bool connected = home_.metastore.connected();
  std::vector<rpc::Channel*> servers = other_tablet_servers();
  const size_t all = servers.size() + 1;
  if (connected && servers.size() > kMaxPolledServers) servers.resize(kMaxPolledServers);
  if (servers.empty() || !connected) servers.push_back(&peers_.coordinator());
  const auto votes = co_await poll(std::move(servers), connected);
  if (votes->no > 0 && (!connected || votes->yes == 0)) {
    co_return make_error(
        ErrorCode::kServerNotExist, "the cluster has dropped tablet server {}, {}", services_.facts().server,
        connected ? "which the coordinator cannot reach" : "which cannot reach the metadata store");
  }
  if (connected || votes->yes > 0 || 2 * (votes->reached_tablet_servers + 1) >= all) co_return Status();
  co_return make_error(ErrorCode::kServerNotExist,
                       "tablet server {} can reach neither the metadata store nor half of the tablet servers",
                       services_.facts().server);
}

// By the time that a session has expired, the others have noticed an outage too.
Task<Status> Readiness::check_coordinator() {
  if (home_.metastore.connected()) expired_ = false;
  if (!expired_) co_return Status();
  const std::vector<rpc::Channel*> servers = other_tablet_servers();
  const auto votes = co_await poll(servers, true);
  if (votes->yes == 0 && votes->no > 0 && 2 * votes->no >= servers.size()) co_return Status();
  co_return make_error(ErrorCode::kServerNotExist, "this coordinator is cut off from the metadata store");
}

Task<std::shared_ptr<Readiness::Poll>> Readiness::poll(std::vector<rpc::Channel*> servers,
                                                       bool until_first_yes) {
  const auto votes = std::make_shared<Poll>(scope_.loop());
  for (rpc::Channel* server : servers) scope_.spawn(ask(server, votes));
  while (votes->open > 0 && !(until_first_yes && votes->yes > 0))
    co_await votes->answered.wait(async::Deadline{});
  co_return votes;
}

Task<void> Readiness::ask(rpc::Channel* server, std::shared_ptr<Poll> poll) {
  ++poll->open;
  const async::Deadline deadline = scope_.deadline_after(kReadinessPollTimeout);
  std::optional<bool> vote;
  if (services_.tablet_shards() > 0) {
    proto::MetadataRequest request;
    request.set_for_readiness(true);
    const auto answer = co_await rpc::call<rpc::ApiKey::kGetMetadata>(*server, std::move(request), deadline);
    const auto is_this = [own = services_.facts().server](const auto& node) {
      return node.node_id() == own.value;
    };
    if (answer.ok() && server != &peers_.coordinator()) ++poll->reached_tablet_servers;
    // Earlier releases do not say whether they have a session.
    if (answer.ok() && (!answer->has_has_session() || answer->has_session()))
      vote = std::ranges::any_of(answer->tablet_servers(), is_this);
  } else {
    proto::GetReplicaStatusRequest request;
    request.set_readiness(true);
    const auto answer =
        co_await rpc::call<rpc::ApiKey::kGetReplicaStatus>(*server, std::move(request), deadline);
    if (answer.ok() && answer->has_readiness()) vote = answer->readiness().metastore_connected();
  }
  if (vote) ++(*vote ? poll->yes : poll->no);
  --poll->open;
  poll->answered.notify_all();
}

}  // namespace strom::server
