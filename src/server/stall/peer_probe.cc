#include "server/stall/peer_probe.h"

#include "rpc/typed.h"
#include "server/cluster/server_tls.h"

namespace strom::server {

PeerProbe::PeerProbe(const Services& home, std::string listener, const StallTiming& timing)
    : timing_(timing),
      peers_(home.runtime().network(), home.loop(), std::move(listener),
             {.tablet_server =
                  [this](model::ServerId server) {
                    return targets_.contains(server) ? targets_.at(server)->endpoints
                                                     : std::vector<model::Endpoint>();
                  },
              .coordinator = [] { return std::vector<model::Endpoint>(); }},
             {.identity = *home.facts().identity,
              .security = home.facts().tls->peer_security(),
              .connect_timeout = std::chrono::seconds(3)}),
      scope_(home.loop()) {}

void PeerProbe::tick(const Targets& targets) {
  std::erase_if(targets_, [&targets](const auto& entry) { return !targets.contains(entry.first); });
  for (const auto& [server, registration] : targets) {
    std::shared_ptr<Target>& target = targets_[server];
    if (target == nullptr) target = std::make_shared<Target>(Target{Finding(timing_)});
    target->endpoints = registration.endpoints;
    if (!target->running) scope_.spawn(ask(server, target));
  }
}

async::Task<void> PeerProbe::ask(model::ServerId server, std::shared_ptr<Target> target) {
  target->running = true;
  target->finding.wait(scope_.loop().now());
  const auto response = co_await rpc::call<rpc::ApiKey::kGetReplicaStatus>(
      peers_.tablet_server(server), {}, scope_.deadline_after(timing_.tolerance()));
  if (response.ok()) target->finding.succeed(scope_.loop().now());
  target->running = false;
}

std::vector<proto::PbProbe> PeerProbe::report() const {
  std::vector<proto::PbProbe> probes;
  probes.reserve(targets_.size());
  for (const auto& [server, target] : targets_) {
    probes.push_back(target->finding.report(scope_.loop().now(), "requests get no response"));
    probes.back().set_peer(server.value);
  }
  return probes;
}

async::Task<void> PeerProbe::stop() {
  co_await scope_.stop();
  co_await peers_.close();
}

}  // namespace strom::server
