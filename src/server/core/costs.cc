#include "server/core/costs.h"

#include <algorithm>

#include "rpc/proto/status.pb.h"

namespace strom::server {

namespace {

constexpr std::string_view kUnknownRack = "unknown";
constexpr std::string_view kOtherRack = "other";

int64_t metric_total(const MetricRegistry& registry, const std::string& name) {
  double total = 0;
  for (const auto& [labels, value] : registry.values(name)) total += value;
  return static_cast<int64_t>(total);
}

}  // namespace

MetricScope cost_metrics(const ServerFacts& facts) {
  return facts.metric_registry->scope("strom", {{"server_id", fmt::format("{}", facts.server)}});
}

void write_costs(const MetricRegistry& registry, proto::PbCosts& costs) {
  for (const auto& [labels, value] : registry.values("strom_rack_bytes_total")) {
    proto::PbRackBytes& pair = *costs.add_rack_bytes();
    pair.set_kind(labels.at("kind"));
    pair.set_from_rack(labels.at("from_rack"));
    pair.set_to_rack(labels.at("to_rack"));
    pair.set_sent_bytes(static_cast<int64_t>(value));
  }
  for (const auto& [labels, value] : registry.values("strom_object_store_requests_total")) {
    proto::PbStoreRequests& requests = *costs.add_store_requests();
    requests.set_operation(labels.at("operation"));
    requests.set_count(static_cast<int64_t>(value));
  }
  costs.set_wal_puts(metric_total(registry, "strom_wal_puts_total"));
  costs.set_wal_bytes(metric_total(registry, "strom_wal_bytes_total"));
  costs.set_wal_seal_checks(metric_total(registry, "strom_wal_seal_checks_total"));
  costs.set_wal_buffered_bytes(metric_total(registry, "strom_wal_buffered_bytes"));
  costs.set_wal_backlog_bytes(metric_total(registry, "strom_wal_backlog_bytes"));
}

void RackTraffic::sent_to_follower(model::ServerId follower, size_t bytes) {
  add(followers_, rack_of(follower), bytes);
}

void RackTraffic::sent_to_client(std::string_view rack, size_t bytes) {
  const auto is_in_rack = [rack](const auto& entry) { return entry.second.rack == rack; };
  if (rack.empty()) {
    add(clients_, kUnknownRack, bytes);
  } else {
    add(clients_, std::ranges::any_of(services_.metadata().servers(), is_in_rack) ? rack : kOtherRack, bytes);
  }
}

std::string_view RackTraffic::rack_of(model::ServerId server) const {
  const auto& servers = services_.metadata().servers();
  const auto found = servers.find(server);
  if (found == servers.end()) return kUnknownRack;
  const std::optional<std::string>& rack = found->second.rack;
  return rack ? std::string_view(*rack) : kUnknownRack;
}

void RackTraffic::add(Series& series, std::string_view to_rack, size_t bytes) const {
  if (bytes == 0) return;
  auto found = series.by_rack.find(to_rack);
  if (found == series.by_rack.end()) {
    const ServerFacts& facts = services_.facts();
    const MetricLabels labels{{"kind", series.kind},
                              {"from_rack", facts.rack.empty() ? std::string(kUnknownRack) : facts.rack},
                              {"to_rack", std::string(to_rack)}};
    Counter counter =
        cost_metrics(facts)
            .child("rack", labels)
            .counter("bytes_total",
                     "Bytes of records that this server sent to followers and clients, by pair of racks.");
    found = series.by_rack.emplace(std::string(to_rack), std::move(counter)).first;
  }
  found->second.add(static_cast<double>(bytes));
}

}  // namespace strom::server
